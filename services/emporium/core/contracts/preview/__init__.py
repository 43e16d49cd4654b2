"""Predicts the result of item writes, for the commands, the importer and `/v1/item-preview`.

`preview.preview` is the entry point, and is a pure function. `prediction` repeats the
catalog's arithmetic, and `seat_effects` and `sale_effects` describe the consequences.
"""
