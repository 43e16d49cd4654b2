"""The parts of `make install`; `images/install.py` is the program."""
