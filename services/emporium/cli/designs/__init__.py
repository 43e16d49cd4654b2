"""`make designs`: repeats the course designs' tests and experiments, and writes one report.

`plan.py` lists each design's steps, `steps.py` runs them with the code of `scenarios`, `evaluate`
and `sweep`, and `report.py` collects their outcomes.
"""
