"""Makes the operations of a history from described calls and transactions."""
