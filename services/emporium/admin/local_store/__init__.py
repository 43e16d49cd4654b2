"""Operations on a store that runs on this machine: its processes and its recorded options."""
