namespace Buoy.Shell.Help;

/// <summary>Help of the level configure.</summary>
internal static partial class HelpTexts
{
    private const string Configure =
        """
        primitive ID AGENT [params NAME=VALUE …] [meta NAME=VALUE …] [utilization NAME=VALUE …] [op NAME NAME=VALUE …] …
          Defines a resource: one thing that the cluster starts, stops and checks. AGENT is the program that knows how;
          ra list ocf names them, ra info AGENT tells its parameters.
          > primitive vip IPaddr2 params ip=192.0.2.10 cidr_netmask=24 op monitor interval=10s
          > primitive web systemd:nginx op monitor interval=30s timeout=60s
        rsc_template ID AGENT [params …] [meta …] [op …]
          Defines what several primitives have in common; they name it with @ID in place of an agent.
          > rsc_template vm ocf:heartbeat:Xen op monitor interval=30s
        group ID RSC … [meta NAME=VALUE …] [params NAME=VALUE …]
          Keeps primitives together on one node. They start in this order and stop in the reverse one.
          > group service vip web
        clone ID RSC [meta NAME=VALUE …]
          Runs a primitive or group on several nodes at once. With promotable=true some instances are promoted.
          > clone pings ping meta interleave=true
          > clone databases db meta promotable=true promoted-max=1
        ms ID RSC [meta NAME=VALUE …]
          Defines a promotable clone, in the old word for it. Write clone with promotable=true instead.
          > ms databases db
        bundle ID docker NAME=VALUE … [network …] [storage …] [meta …] [primitive RSC]
          Runs a resource in containers that the cluster starts.
          > bundle httpd docker image=httpd replicas=2 network ip-range-start=192.0.2.20 port-mapping port=80
        location ID RSC SCORE: NODE
          Tells where a resource prefers to run, or must not (-inf). A rule in place of score and node decides by
          attributes or by the time.
          > location vip-on-a vip 100: node1
          > location not-without-net vip rule -inf: not_defined pingd or pingd lte 0
        colocation ID SCORE: RSC[:ROLE] WITH[:ROLE]
          Places the first resource where the second one is (inf), or where it is not (-inf).
          > colocation web-with-vip inf: web vip
        order ID [KIND:] FIRST[:ACTION] THEN[:ACTION] [symmetrical=BOOL]
          Tells what is done first. KIND is Mandatory, Optional or Serialize.
          > order vip-first Mandatory: vip web
        rsc_ticket ID TICKET: RSC[:ROLE] … [loss-policy=stop|demote|fence|freeze]
          Lets resources run only while this site has a ticket.
          > rsc_ticket needs-a ticketA: vip loss-policy=stop
        property [$id=SET] NAME=VALUE …
          Sets options of the whole cluster.
          > property stonith-enabled=false no-quorum-policy=stop
        rsc_defaults NAME=VALUE …
          Sets meta attributes for all resources that have none of their own.
          > rsc_defaults resource-stickiness=100 migration-threshold=3
        op_defaults NAME=VALUE …
          Sets attributes for all operations that have none of their own.
          > op_defaults timeout=60s
        node [ID:] NAME[:TYPE] [attributes NAME=VALUE …] [utilization NAME=VALUE …]
          Describes a node. Attributes can be used in rules.
          > node node1 attributes site=east
        tag ID RSC …
          Gives several objects one name.
          > tag frontends web vip
        fencing_topology [NODE:] DEVICE[,DEVICE] …
          Tells which fencing devices are tried, one level after the other.
          > fencing_topology node1: ipmi1 pdu1,pdu2
        role ID read|write|deny WHAT …
          Defines what users of the role may see and change. It holds with property enable-acl=true.
          > role operator write meta:vip:target-role read xpath:/cib
        acl_target USER ROLE …
          Gives roles to a user of the system.
          > acl_target alice operator
        alert ID PATH [select …] [attributes …] [meta …] [to RECIPIENT …]
          Names a program that is told what happens.
          > alert mail /usr/local/bin/alert.sh to ops@example.net
        monitor RSC[:ROLE] INTERVAL[:TIMEOUT]
          Adds a check that is repeated.
          > monitor vip 10s:20s
        """;

    private const string ConfigureMore =
        """
        cib [COMMAND …]
          Makes copies of the configuration to try things on.
          > cib new test
        cibstatus [COMMAND …]
          Simulates the cluster's reaction to a changed status; simulate uses it.
          > cibstatus node node1 unclean
        template [COMMAND …]
          Creates configurations from templates with placeholders.
          > template new vip virtual-ip
        assist [COMMAND …]
          Makes configurations that take several commands.
          > assist weak-bond web logger
        ra [COMMAND …]
          Tells which resource agents there are and what they take.
          > ra info IPaddr2
        show [xml] [changed] [ID|GLOB|type:TYPE|tag:TAG|related:ID [and|or] …] [obscure:GLOB]
          Prints the configuration, or the parts named. What it prints can be typed again, but for values
          of names like passw*, which are hidden (obscure: names others); save writes them.
          > show related:vip
          > show type:primitive and tag:web
        edit [xml] [ID …]
          Opens the configuration, or the objects named, in $EDITOR. What you remove there is deleted.
          > edit vip
        filter PROGRAM [ID …]
          Sends the text through a program and takes what comes back, as edit does.
          > filter "sed 's/10s/20s/'" vip
        set ID.[OP.][INTERVAL.]NAME VALUE
          Changes one value that is there.
          > set vip.monitor.interval 5s
        modgroup GROUP add RSC [before|after RSC] | remove RSC
          Adds a primitive to a group, or takes one out.
          > modgroup service add logger after web
        rename OLD NEW
          Gives an object another id, also where others name it.
          > rename vip address
        delete [--force] ID …
          Removes objects, and the constraints that hang on them. A resource must be stopped first.
          > delete web
        erase [nodes]
          Removes the whole configuration but the nodes, or the nodes alone.
          > erase
        get_property [-t] [NAME …]
          Prints options of the cluster, or their defaults; with -t as true or false. Without a name, those there are.
          > get_property no-quorum-policy
        default-timeouts RSC …
          Takes the time-outs that the agent advises for all operations.
          > default-timeouts web
        load [xml] replace|update|push FILE
          Reads a configuration from a file; - is the input. update changes and adds what the file names, push removes
          what it does not name, replace begins anew.
          > load update /root/cluster.crm
        save [xml] [ID|type:TYPE …] FILE
          Writes the configuration, or the parts named, to a file; - is the output.
          > save /root/cluster.crm
        xml ELEMENT
          Takes an object as XML.
          > xml <rsc_location id="l" rsc="vip" node="node1" score="5"/>
        verify
          Checks the configuration without handing it over.
          > verify
        ptest [scores] [utilization]
          Tells what the cluster would do if the changes were committed. Also: simulate.
          > ptest scores
        validate-all RSC
          Lets the agent check the parameters of a resource.
          > validate-all vip
        validate_all RSC
          The same as validate-all.
          > validate_all vip
        rsctest RSC …
          Starts, checks and stops resources on this node, past the cluster.
          > rsctest web
        graph [dot [FILE]]
          Draws resources and constraints for Graphviz.
          > graph dot cluster.dot
        commit [force]
          Hands the changes to the cluster. Changes of other sessions stay; it refuses where one changed the same object or option.
          > commit
        refresh
          Forgets the changes and reads the configuration again.
          > refresh
        schema [NAME]
          Names the schema that the configuration follows, or sets another.
          > schema
        upgrade [force]
          Brings the configuration to the newest schema.
          > upgrade force
        """;
}
