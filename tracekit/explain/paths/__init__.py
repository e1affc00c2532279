"""Follows one call through the servers, and says where its time went.

`causes` knows what led to each event, and `chain` follows that back from a call's response.
`timing` puts the chain on the caller's clock, `steps` says what each link is, and `picture` words
the whole as the waterfall that spans have.
"""
