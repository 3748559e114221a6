namespace Buoy.Shell.Help;

/// <summary>Help of the other levels.</summary>
internal static partial class HelpTexts
{
    private const string Top =
        """
        sbd
          Fencing by watchdog.
          > sbd status
        configure [COMMAND …]
          Defines resources, constraints and options.
          > configure primitive vip IPaddr2 params ip=192.0.2.10
        resource [COMMAND …]
          Starts, stops, moves and cleans up resources.
          > resource move vip node2
        node [COMMAND …]
          Puts nodes in standby or maintenance, and back online.
          > node standby node1
        cluster [COMMAND …]
          Shows and manages this node's cluster services.
          > cluster health
        corosync [COMMAND …]
          Tells the state of the ring and its configuration.
          > corosync status
        ra [COMMAND …]
          Tells which resource agents there are and what they take.
          > ra info IPaddr2
        cib [COMMAND …]
          Makes copies of the configuration to try things on.
          > cib new test
        cibstatus [COMMAND …]
          Simulates the cluster's reaction to a changed status.
          > cibstatus node node1 unclean
        script [COMMAND …]
          Configures whole services from a few values.
          > script run virtual-ip id=vip ip=192.0.2.10
        template [COMMAND …]
          Creates configurations from templates with placeholders.
          > template new vip virtual-ip
        site [COMMAND …]
          Tells and changes which tickets this site has.
          > site ticket show ticketA
        assist [COMMAND …]
          Makes configurations that take several commands.
          > assist weak-bond web logger
        options [COMMAND …]
          Changes how this shell behaves.
          > options show
        maintenance [COMMAND …]
          Lets the cluster leave resources as they are.
          > maintenance on
        status [bynode] [ops] [timing] [failcounts] [tickets] [brief] [detail] [noheaders] [full] [xml]
          Tells where everything runs and what failed.
          > status bynode
        verify
          Checks the configuration of the running cluster.
          > verify
        explain RSC
          Tells why a resource is where it is, or why it does not run.
          > explain vip
        history [latest|info]
          Lists failovers step by step, with the time that each took.
          > history latest
        report [FILE]
          Gathers configuration, state and logs of the last hour for a support request.
          > report /root/trouble
        wait
          Returns when the cluster has nothing left to do.
          > wait
        """;

    private const string Resource =
        """
        status [RSC …]
          Tells what runs, or where a resource does.
          > status vip
        start RSC …
          Lets resources run.
          > start web
        stop RSC …
          Stops resources until they are started again.
          > stop web
        reload RSC …
          Has a balancer load its changed haproxy.cfg on every node; no request fails.
          > reload haproxy-resource
        restart RSC …
          Stops resources and starts them again; their connections end.
          > restart web
        promote RSC
          Lets a promotable resource be promoted.
          > promote databases
        demote RSC
          Keeps a promotable resource from being promoted.
          > demote databases
        manage RSC
          Lets the cluster look after the resource again.
          > manage web
        unmanage RSC
          Makes the cluster leave the resource as it is; checks go on.
          > unmanage web
        maintenance RSC [on|off]
          Makes the cluster leave the resource as it is, without checks.
          > maintenance web on
        move RSC [NODE] [LIFETIME] [force]
          Prefers a node for a resource, until clear or the end of LIFETIME.
          > move vip node2 PT10M
        ban RSC [NODE] [LIFETIME]
          Keeps a resource off a node, until clear or the end of LIFETIME.
          > ban vip node1
        clear RSC [NODE]
          Removes what move and ban made.
          > clear vip
        locate RSC …
          Tells where resources run.
          > locate vip
        constraints RSC
          Tells which constraints bear on a resource.
          > constraints vip
        operations [RSC] [NODE]
          Tells the recorded operations.
          > operations vip
        scores
          Tells the scores by which resources are placed.
          > scores
        failcount RSC show|set|delete NODE [VALUE]
          Tells or changes how many failures are counted.
          > failcount vip show node1
        cleanup [RSC] [NODE]
          Forgets failures, so that the resource may be tried again.
          > cleanup vip
        refresh [RSC] [NODE]
          Forgets the history and looks anew what runs.
          > refresh vip
        param RSC show|set|delete NAME [VALUE]
          Tells or changes a parameter.
          > param vip set ip 192.0.2.11
        meta RSC show|set|delete NAME [VALUE]
          Tells or changes a meta attribute.
          > meta vip set priority 10
        utilization RSC show|set|delete NAME [VALUE]
          Tells or changes what a resource needs of its node.
          > utilization web set memory 512
        trace RSC [OP] [INTERVAL]
          Makes the agent write down each step of its operations.
          > trace web start
        untrace RSC [OP] [INTERVAL]
          Ends what trace began.
          > untrace web
        """;

    private const string Node =
        """
        show [NODE]
          Tells the nodes and their attributes.
          > show node1
        standby [NODE] [reboot|forever]
          Makes a node give up its resources.
          > standby node1
        online [NODE]
          Lets a node have resources again.
          > online node1
        maintenance [NODE]
          Leaves everything on a node as it is.
          > maintenance node1
        ready [NODE]
          Ends a node's maintenance.
          > ready node1
        attribute NODE show|set|delete NAME [VALUE]
          Tells or changes an attribute that stays.
          > attribute node1 set site east
        status-attr NODE show|set|delete NAME [VALUE]
          Tells or changes an attribute that ends with the node's run.
          > status-attr node1 show pingd
        utilization NODE show|set|delete NAME [VALUE]
          Tells or changes what a node has to offer.
          > utilization node1 set memory 8192
        fence NODE
          Has a node fenced: switched off or reset by its device.
          > fence node2
        clearstate NODE
          Tells the cluster that a lost node is surely down. Be sure.
          > clearstate node2
        delete [--force] NODE
          Removes a node from the CIB. cluster remove also takes its vote.
          > delete node3
        server
          Names the nodes.
          > server
        """;

    private const string Cluster =
        """
        status
          Tells whether the cluster runs here, and its links.
          > status
        init [-y] [-q] [-n NAME] [-i INTERFACE|ADDRESS] [-A IP] [-t knet]
          Makes this machine the first node of a cluster. It runs buoy init, which leaves files that exist alone.
          -n names the cluster, -i its network, -A a floating address, which gets the load balancer beside it.
          > init -y -n web -A 192.0.2.10
        join [-y] -c HOST [--code CODE]
          Makes this machine a node of an existing cluster. buoy invite on HOST prints the code; no ssh is used.
          > join -c 192.0.2.1
        remove [-y] [-F] NODE
          Takes a stopped node out of the cluster and of this node's corosync.conf. The ring gets a new key.
          A node that was lost instead of stopped needs -F. Make sure first that it is off.
          > remove node2
        health [sbd]
          Tells nodes that are not online, a missing quorum, and failures. With sbd it checks fencing by watchdog.
          > health
        start
          Starts the cluster on this node.
          > start
        stop
          Stops the cluster on this node; resources go to others.
          > stop
        restart
          Stops the cluster on this node and starts it again.
          > restart
        conflicts [show ID | dismiss ID|all]
          Shows the configuration changes that lost when the nodes met again, or dismisses them.
          > conflicts dismiss all
        copy FILE [NODE …]
          Writes a file on the other nodes, where buoy apply may write. No ssh is used.
          > copy /etc/haproxy/deny.list
        diff [--checksum] FILE [NODE …]
          Shows how a file differs on the other nodes.
          > diff /etc/haproxy/haproxy.cfg
        enable
          Lets the cluster start with the machine.
          > enable
        disable
          Keeps the cluster from starting with the machine.
          > disable
        wait_for_startup
          Returns when the cluster has nothing left to do.
          > wait_for_startup
        witness [add HOST [CODE]|lease SECRET SERVER...|remove|key]
          Lets a third machine decide which of two nodes goes on when they lose each other. buoy witness there prints the code. With lease a Lease object of Kubernetes decides.
          > witness
        """;

    private const string Corosync =
        """
        status [ring|quorum]
          Tells the state of the links, or the votes.
          > status quorum
        show
          Prints corosync.conf.
          > show
        get PATH
          Prints a value of corosync.conf.
          > get totem.token
        set PATH VALUE
          Changes a value of corosync.conf. reload makes it known.
          > set totem.token 3000
        edit
          Opens corosync.conf in $EDITOR.
          > edit
        log
          Prints the end of the ring's log.
          > log
        link
          Shows, adds, changes and removes the networks of the ring.
          > link show
        reload
          Makes all nodes read corosync.conf again.
          > reload
        """;

    private const string Link =
        """
        show
          Lists the links with each node's address.
          > show
        add NODE=ADDRESS ... [options NAME=VALUE ...]
          Adds a link. Every node needs an address. The options are those of interface in corosync.conf(5).
          > add node1=198.51.100.1 node2=198.51.100.2 options knet_link_priority=2
        update NUMBER [NODE=ADDRESS ...] [options NAME=[VALUE] ...]
          Changes a link. An option without a value is removed.
          > update 1 options knet_link_priority=
        remove NUMBER
          Removes a link, unless it is the last.
          > remove 1
        """;

    private const string Sbd =
        """
        status
          Tells this node's watchdog, and what keeps the cluster from counting on it.
          > status
        configure show [sysconfig|property] | [watchdog-device=PATH] [watchdog-timeout=SECONDS]
          Shows or changes this node's /etc/default/sbd. Once every node runs with a watchdog, set the property
          stonith-watchdog-timeout to twice its time.
          > configure watchdog-device=/dev/watchdog watchdog-timeout=5
        purge
          Ends fencing by watchdog in the cluster, and takes the watchdog out of this node's file.
          > purge
        """;

    private const string Ra =
        """
        classes
          Tells the kinds of agents.
          > classes
        list CLASS [PROVIDER]
          Tells the agents of a kind.
          > list ocf heartbeat
        providers TYPE [CLASS]
          Tells who provides an agent.
          > providers Dummy
        info [CLASS:[PROVIDER:]]TYPE
          Tells what an agent does, its parameters and time-outs.
          > info IPaddr2
        validate [CLASS:[PROVIDER:]]TYPE NAME=VALUE …
          Lets an agent check parameters.
          > validate IPaddr2 ip=192.0.2.10
        """;

    private const string Options =
        """
        show [NAME]
          Tells the options, or one.
          > show
        set NAME VALUE
          Changes an option.
          > set editor nano
        wait yes|no
          Tells whether commands return only when the cluster has done them.
          > wait yes
        editor PROGRAM
          Chooses the editor.
          > editor nano
        output plain|color|color-always
          Tells whether there are colours on a terminal.
          > output plain
        save
          Keeps the options for later shells.
          > save
        reset
          Goes back to the options as they were at first.
          > reset
        """;

    private const string Maintenance =
        """
        on [RSC]
          Makes the cluster leave all resources, or one, as they are.
          > on
        off [RSC]
          Makes the cluster look after its resources again.
          > off
        action RSC start|stop|monitor [ssh]
          Runs an agent's action here, on a resource in maintenance.
          > action web monitor
        """;

    private const string Cib =
        """
        new NAME [withstatus|force|empty]
          Makes a copy of the configuration and works on it.
          > new test
        use [NAME]
          Works on a copy, or without a name on the cluster again.
          > use test
        commit [NAME]
          Hands a copy to the cluster.
          > commit test
        diff
          Tells how the copy differs from the cluster.
          > diff
        delete NAME
          Removes a copy.
          > delete test
        reset NAME
          Copies the cluster's configuration anew.
          > reset test
        list
          Names the copies.
          > list
        import FILE [NAME]
          Makes a copy of a file that holds a CIB, and works on it.
          > import /tmp/cib.xml test
        cibstatus [COMMAND …]
          Simulates the cluster's reaction to a changed status.
          > cibstatus node node1 unclean
        """;

    private const string CibStatus =
        """
        node NODE {online|offline|unclean}
          Supposes a node to be a member, gone in good order, or lost.
          > node node1 unclean
        op OPERATION RSC CODE [STATE] [NODE]
          Supposes that an operation ended with an exit code (a number, success, generic, not_running …).
          > op monitor vip not_running
        quorum {true|false}
          Supposes that this partition has quorum, or has none.
          > quorum false
        ticket TICKET {grant|revoke|activate|standby}
          Supposes a ticket to be granted, revoked, active or in standby.
          > ticket site1 grant
        simulate [scores] [utilization]
          Tells what the cluster would do then, and how it would end.
          > simulate
        run [scores] [utilization]
          Tells what the cluster would do first.
          > run scores
        show [changed]
          Prints the supposed state, or what was changed in it.
          > show changed
        load {FILE|shadow:NAME|live}
          Takes the state from a file or a copy; live drops all that was supposed.
          > load live
        save [FILE|shadow:NAME]
          Keeps the supposed state.
          > save /tmp/what-if.xml
        origin
          Tells where the state was taken from.
          > origin
        """;
}
