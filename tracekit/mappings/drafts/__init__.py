"""The steps of ``convert --infer``: the shape of lines, what sentences say, what columns mean."""
