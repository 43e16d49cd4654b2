"""The library shared by the cluster, e2e, image, release, chart and AWS tools.

It is not part of the wheel or the images. Except for references.py, it needs only Python 3.15 and
its standard library.

    errors.py       errors with a remedy
    signals.py      signals that end a tool, and steps that they must not interrupt
    programs.py     runs a program with a deadline
    checks.py       runs a list of checks by name
    cache.py        the user's cache directory
    install.py      provides external tools, from conda_forge.py or go_build.py
    built.py        the same, with a deadline
    terraform.py    provides Terraform and its providers to tests
    environment.py  creates and updates .venv
    references.py   generates the tables of docs/reference/
"""
