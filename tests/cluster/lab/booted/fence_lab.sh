#!/bin/sh
# A fence agent for the lab. Its power switch needs no network: it takes a file away when the machine is off.
action=${2:-reboot} target=
while [ $# = 0 ] && IFS='=' read -r name value; do
    case $name in
        action) action=$value ;;
        port | plug | nodename) target=$value ;;
    esac
done
case $action in
    metadata)
        echo '<resource-agent name="fence_lab"><parameters><parameter name="port"/></parameters></resource-agent>' ;;
    off | reboot)
        touch "/var/tmp/fence-$target"
        while [ -e "/var/tmp/fence-$target" ]; do sleep 0.02; done ;;
esac
