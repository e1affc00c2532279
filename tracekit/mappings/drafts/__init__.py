"""The steps of ``convert --infer``: find the shape of the lines, interpret messages, and assign meanings to columns."""
