"""Would a test notice? Plants small faults into the rules, one at a time, and runs what tests them.

    mutations   which faults there are: a walk over a file's syntax tree
    planting    one fault into the code that is already loaded
    witnesses   what is run against it: unit tests, core scripts, simulated seeds
    command     the loop, a process for each fault, and the report
    accepted    faults that change nothing that a promise is about, each with its reason

`make mutants PACKAGE=replication SAMPLE=200`. Why not a tool from the shelf: mutmut leaves
decorated functions alone (every property, here), has no sample and no list of reasons; cosmic-ray
writes each fault into the working copy and starts a new process for it, which costs more than the
tests.
"""
