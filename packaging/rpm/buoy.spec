# build.sh gives the version, the staged files and their list. The program is packed as it is.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global units buoy.service buoy-console.service buoy-metrics.service buoy-witness.service
%global unitdir /usr/lib/systemd/system

Name: buoy
Version: %{buoy_version}
Release: 1
Summary: Load balancer and cluster for a floating IP
License: Apache-2.0 AND MIT
# These libraries are loaded at run time, so rpm does not find them.
Requires: libssl.so.3()(64bit), libpcre2-8.so.0()(64bit), libsqlite3.so.0()(64bit), systemd
Recommends: ca-certificates
Recommends: libidn2.so.0()(64bit)
Recommends: libngtcp2.so.16()(64bit)
# No Obsoletes: an update of the system must not replace a running stack.
Conflicts: haproxy, corosync, pacemaker, pacemaker-cli, crmsh

%description
Buoy balances load over servers, and moves a floating IP with its balancer to a
healthy node when one fails. It reads the files of HAProxy, Corosync and
Pacemaker, and has their command-line tools.

%install
mkdir -p %{buildroot}
cp -a %{stage}/. %{buildroot}

%posttrans
# Only now the replaced packages are gone, with their units.
systemd-sysusers buoy.conf
systemd-tmpfiles --create buoy.conf
[ -e %{unitdir}/haproxy.service ] || ln -s buoy-balancer.service %{unitdir}/haproxy.service
for name in corosync pacemaker; do
    [ -e %{unitdir}/$name.service ] || ln -s buoy.service %{unitdir}/$name.service
done
[ -d /run/systemd/system ] || exit 0
rm -f /run/systemd/system/haproxy.service.d/buoy-takeover.conf
systemctl daemon-reload
if ! buoy check --upgrade; then
    echo "Nothing was restarted. Correct the files, then restart Buoy's services." >&2
    exit 1
fi
if [ -e /run/buoy-takeover ]; then
    systemctl start buoy-balancer.service
elif [ ! -e /run/buoy-balancer.handle ]; then
    systemctl try-reload-or-restart buoy-balancer.service
fi
systemctl try-restart %{units}

%preun
[ "$1" = 0 ] || exit 0
if [ -d /run/systemd/system ]; then
    systemctl disable --now %{units} buoy-balancer.service
    buoy drain --now >/dev/null 2>&1 || true
fi
for name in haproxy corosync pacemaker; do
    case "$(readlink %{unitdir}/$name.service)" in buoy*) rm %{unitdir}/$name.service ;; esac
done

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%files -f %{_topdir}/files
