#!/usr/bin/env bash
# kubelet and Docker insist on changing these kernel settings, which belong to the whole machine.
# This replaces them with plain files in the caller's mount namespace, which needs its own /run.
set -euo pipefail
mkdir /run/settings
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \
    kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    own=/run/settings/${setting//\//.}
    cat "/proc/sys/$setting" >"$own"
    mount --bind "$own" "/proc/sys/$setting"
done
