namespace Buoy.Shell.Help;

/// <summary>Help of the levels that configure more than one thing at once.</summary>
internal static partial class HelpTexts
{
    private const string Script =
        """
        list [names]
          Lists the services that there are recipes for. Own ones are read from ~/.config/buoy/recipes.
          > list
        show NAME
          Tells what a recipe makes and the values that it takes.
          > show virtual-ip
        verify NAME [PARAMETER=VALUE …]
          Prints the configuration that would be made.
          > verify virtual-ip id=vip ip=192.0.2.10
        run NAME [PARAMETER=VALUE …] [dry_run=yes]
          Makes it and hands it to the cluster.
          > run virtual-ip id=vip ip=192.0.2.10
        json CALL
          The same for programs: ["list"], ["show",NAME], ["verify",NAME,VALUES], ["run",NAME,VALUES].
          > json '["show","virtual-ip"]'
        """;

    private const string Template =
        """
        list [templates|configs]
          Lists templates and the configurations that were made of them.
          > list
        new [CONFIG] TEMPLATE … [params NAME=VALUE …]
          Makes a configuration of templates; what is known can be given at once.
          > new vip virtual-ip params ip=192.0.2.10
        load CONFIG
          Chooses the configuration that later commands mean.
          > load vip
        edit [CONFIG]
          Opens it in $EDITOR: values are written behind the names.
          > edit vip
        show [CONFIG]
          Prints what it makes, or what is missing.
          > show vip
        apply [replace|update] [CONFIG]
          Puts it in place of the present configuration, or (update) adds it.
          > apply update vip
        delete CONFIG [force]
          Removes a configuration.
          > delete vip force
        """;

    private const string Site =
        """
        ticket grant|revoke|standby|activate|show|time|delete TICKET
          Says whether this site has a ticket, and so the resources that need it; with crm -F without doubts.
          > ticket show ticketA
        """;

    private const string Assist =
        """
        weak-bond RSC RSC …
          Keeps resources together where that can be, without one depending on the other.
          > weak-bond web logger
        template RSC RSC …
          Makes one template for primitives of the same agent.
          > template web1 web2
        """;
}
