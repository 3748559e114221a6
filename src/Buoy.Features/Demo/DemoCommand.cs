using System.CommandLine;

namespace Buoy.Features.Demo;

/// <summary><c>buoy demo</c>: the command line.</summary>
internal static class DemoCommand
{
    /// <summary>The command exits with 0 if the service recovered from every event.</summary>
    public static Command Create()
    {
        var keep = new Option<bool>(
            "--keep") { Description = "leave it running, with the stats page on 127.0.0.1, until Ctrl-C" };
        var json = new Option<bool>("--json") { Description = "print the figures as JSON, nothing else" };
        var files = new Option<string?>(
            "--files") { Description = "directory with haproxy.cfg, corosync.conf and cluster.crm to use",
            HelpName = "DIR" };
        var streams = new Option<int>("--streams") { Description = "long-lived connections that the client holds",
            HelpName = "N", DefaultValueFactory = _ => 5 };
        var routed = new Option<bool>("--routed")
        {
            Description = "put each node into a network of its own behind a BGP router; needs BIRD",
        };
        var root = new Command(
            "demo",
            "Runs a two-node cluster on this machine, in network namespaces. Servers, the balancer and a node fail "
                + "while a client counts what it notices.")
        { keep, json, files, streams, routed };
        root.SetAction(parsed =>
        {
            using var demo = new DemoScript(new DemoOptions(
                parsed.GetValue(keep), parsed.GetValue(json), parsed.GetValue(files), parsed.GetValue(streams),
                parsed.GetValue(routed)));
            return demo.Run();
        });
        return root;
    }
}
