namespace Buoy.Features.Demo.Lab;

/// <summary>The servers and clients that <c>buoy demo</c> starts inside its hosts: <c>buoy lab ROLE …</c>.</summary>
internal static class LabRoles
{
    /// <summary>Runs a role. Returns 64 if the role is unknown.</summary>
    public static int Run(string[] args) => args switch
    {
        ["apiserver", ..] => LabApiServer.Run(args[1..]),
        ["dns", ..] => LabDns.Run(args[1..]),
        ["syslog", ..] => LabSyslog.Run(args[1..]),
        ["client", ..] => LabClient.Run(args[1..]),
        ["relay", ..] => LabRelay.Run(args[1..]),
        ["ask", _, _] => LabSocketQuery.Run(args[1..]),
        _ => Unknown(),
    };

    private static int Unknown()
    {
        Console.Error.WriteLine(
            "buoy lab: expected apiserver, dns, syslog, client, relay or ask. Only 'buoy demo' needs these.");
        return 64;
    }
}
