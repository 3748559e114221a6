"""Layers with a repository of their own, because the machines reach no mirror. Make them outside a sandbox first."""
import hashlib
from pathlib import Path

from ..container import DEBIAN_12, DEBIAN_13, layer
from ..system import CACHE


def _offering(offered: str, installed: str, more: str, suite: str = DEBIAN_12, kept: str = "") -> Path:
    """What the `offered` packages depend on is installed already. The `kept` ones are both installed and offered."""
    script = f"""printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
        echo 'APT::Install-Recommends false; APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/50lab
        echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/lab
        apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install {offered} {installed} curl
        mkdir /srv/debs; cd /srv/debs; apt-get download {offered} {kept}
        for deb in *.deb; do
            dpkg-deb -f $deb
            printf 'Filename: ./%s\\nSize: %s\\nSHA256: %.64s\\n\\n' $deb $(stat -c%s $deb) "$(sha256sum $deb)"
        done >Packages
        dpkg --purge {offered}; rm /usr/sbin/policy-rc.d
        echo 'deb [trusted=yes] file:/srv/debs ./' >/etc/apt/sources.list; apt-get clean; apt-get update; {more}"""
    return layer(CACHE / f"manual-{suite}-{hashlib.sha256(script.encode()).hexdigest()[:12]}", script, suite=suite)


def plain() -> Path:
    """What a cloud image has, and nothing of a cluster. cloud-init is off, and knows only files as its source."""
    return _offering("socat containerd bird2", "cloud-init python3-apt rpm",
                     """cd /etc/cloud; touch cloud-init.disabled
        printf 'datasource_list: [NoCloud]\\nnetwork: {config: disabled}\\n' >cloud.cfg.d/99-lab.cfg""")


def with_services() -> Path:
    """apt can install keepalived, and services for a floating IP."""
    return _offering("haproxy keepalived dnsmasq", "psmisc nginx-light libnginx-mod-stream", "systemctl disable nginx")


def with_certbot() -> Path:
    return _offering("certbot python3-certbot-dns-rfc2136", "openssl", "")


def with_jobs() -> Path:
    """apt can install what changes a site's files unattended."""
    return _offering("certbot cron", "openssl", "")


def with_rivals() -> Path:
    """apt can install the programs that Buoy replaces, and pcs. Debian's installer adds apt-utils too."""
    return _offering("haproxy corosync pacemaker pacemaker-cli-utils crmsh keepalived pcs",
                     "apt-utils fence-agents psmisc python3-apt", "systemctl mask pcsd pcsd-ruby")


def for_a_year(suite: str) -> Path:
    """apt can install the services and the programs that Buoy replaces, and reinstall libc6 and systemd."""
    return _offering("haproxy nginx keepalived corosync pacemaker pacemaker-cli-utils crmsh pcs bird2",
                     "psmisc openssl", "", suite, kept="libc6 systemd")


def with_bird3() -> Path:
    return _offering("bird3", "", "", DEBIAN_13)


def socat(suite: str) -> Path:
    """Only its files, to lie on top of another image."""
    return layer(CACHE / f"socat-{suite}", "cd /tmp; apt-get download socat; dpkg -x socat_*.deb /", suite=suite)
