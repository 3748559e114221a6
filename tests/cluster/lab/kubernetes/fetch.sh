#!/usr/bin/env bash
# Fills ./bin with Kubernetes from conda-forge, etcd and containerd from Debian 13, and one image under all names that
# kubeadm wants. Debian 12's containerd cannot pin an image.
# The programs reach their pods by a volume, so no container registry is needed.   fetch.sh VERSION BUSYBOX DEBIAN-ROOT
set -euo pipefail
version=$1 busybox=$2 debian=$3
command -v micromamba >/dev/null || { echo "the tier kubernetes needs micromamba" >&2; exit 1; }
rm -rf bin conda apt image; mkdir -p bin apt/lists/partial apt/none image/fs/{bin,lib64,lib/x86_64-linux-gnu,tmp}
micromamba create -qy -p "$PWD/conda" -c conda-forge kubernetes-{server,node,client}="$version"
ln conda/bin/kube{adm,ctl,let} conda/bin/kube-{apiserver,controller-manager,scheduler,proxy} bin/

mirror=$(apt-get indextargets --format "\$(REPO_URI)" 'Origin: Debian' 'Label: Debian' | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >apt/sources.list
apt=(apt-get -o Dir::Etc::SourceList="$PWD/apt/sources.list" -o Dir::Etc::SourceParts="$PWD/apt/none"
  -o Dir::State::Lists="$PWD/apt/lists" -o Dir::Cache="$PWD/apt" -o Acquire::Languages=none -o APT::Sandbox::User=root)
(cd apt; "${apt[@]}" update; "${apt[@]}" download etcd-server containerd)
for package in apt/*.deb; do dpkg-deb -x "$package" apt/root; done
mv apt/root/usr/bin/{etcd,ctr,containerd,containerd-shim-runc-v2} bin/

cd image; cp "$busybox" fs/bin/sleep
cp -L "$debian"/lib/x86_64-linux-gnu/{libc.so.6,libresolv.so.2,libpthread.so.0} fs/lib/x86_64-linux-gnu/
cp -L "$debian"/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2 fs/lib64/
tar -C fs -cf layer.tar .
printf '{"architecture":"amd64","os":"linux","config":{"Env":["PATH=/opt/k8s:/bin"],"Entrypoint":["sleep","999999"]},
"rootfs":{"type":"layers","diff_ids":["sha256:%.64s"]}}' "$(sha256sum layer.tar)" >config.json
tags=$(printf '"localhost/%s",' kube-{apiserver,controller-manager,scheduler}:"v$version" etcd:3.5.16 pause:3.10.1)
printf '[{"Config":"config.json","RepoTags":[%s],"Layers":["layer.tar"]}]' "${tags%,}" >manifest.json
tar -cf ../bin/image.tar manifest.json config.json layer.tar
