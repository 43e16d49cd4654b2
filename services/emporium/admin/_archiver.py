"""`python -m emporium.admin._archiver`: the program of the chart's archiver pods."""

from emporium.admin.archive.program import main

if __name__ == "__main__":
    main()
