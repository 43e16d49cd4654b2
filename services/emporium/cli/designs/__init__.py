"""`make designs`: repeats the course designs' tests and experiments, and writes one report.

`plan.py` lists each design's steps, `tests_step.py` runs its scenarios, `steps.py` measures with
the code of `evaluate` and `sweep`, and `report.py` collects their outcomes. The steps get their
stores from a site (`sites.py`).
"""
