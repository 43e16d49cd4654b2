# A substitute for kind's node image. sandbox.py prepares the context.

# The image of every system pod, under each name that kubeadm expects.
FROM scratch AS system
ADD rootfs.tar /
COPY bin/kube-apiserver bin/kube-controller-manager bin/kube-scheduler bin/kube-proxy /usr/local/bin/
COPY bin/etcd bin/coredns /opt/
COPY etcd coredns /usr/local/bin/
ENTRYPOINT ["coredns"]

FROM scratch AS node
ADD rootfs.tar /
COPY bin/kubeadm bin/kubectl bin/kubelet bin/local-path-provisioner bin/network-policies \
     bin/private-settings.sh entrypoint /usr/local/bin/
COPY containerd.toml /etc/containerd/config.toml
COPY version pods.conflist policy-rule.sh /kind/
COPY network.yaml /kind/manifests/default-cni.yaml
COPY storage.yaml /kind/manifests/default-storage.yaml
COPY storage/ /kind/storage/
COPY images/ /kind/images/
ENTRYPOINT ["entrypoint"]
