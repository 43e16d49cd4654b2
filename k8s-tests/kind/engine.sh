#!/bin/bash
# Runs the sandbox's Docker engine, as the first process of new mount and PID namespaces.
# The arguments are the sandbox's directory and its cgroup.
set -euo pipefail
cd "$1"

# Docker would create /run/docker, /opt/containerd and, for kind, /lib/modules on the machine.
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /opt
mkdir -p lib/modules
mount -t overlay overlay -o lowerdir=/usr/lib:lib /usr/lib
bash bin/private-settings.sh
mount --make-rshared /

# Docker 20.10 requests every capability for a privileged container, which fails on machines that
# lack CAP_SYS_RESOURCE.
cat >limited-runc <<'END'
#!/bin/bash
for word; do
    [[ ${previous:-} != --bundle ]] || sed -i 's/"CAP_SYS_RESOURCE",//g' "$word/config.json"
    [[ ${previous:-} != --process ]] || sed -i 's/"CAP_SYS_RESOURCE",//g' "$word"
    previous=$word
done
exec runc "$@"
END
chmod +x limited-runc

echo "{\"deprecated-key-path\": \"$PWD/key.json\"}" >daemon.json
dockerd --config-file=daemon.json --host="unix://$PWD/docker.sock" --data-root="$PWD/docker" \
    --exec-opt=native.cgroupdriver=cgroupfs --cgroup-parent="/$2" \
    --add-runtime="limited=$PWD/limited-runc" --default-runtime=limited &
wait
