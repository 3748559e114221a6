using System.CommandLine;

namespace Buoy.Composition;

/// <summary>
/// The help of <c>top</c>, <c>history</c> and <c>explain</c>, in the style of Buoy's other commands. Shell and
/// scheduler parse the arguments themselves, with the exit codes that <c>crm</c> gives for the same views.
/// </summary>
internal static class ViewHelp
{
    /// <summary>Null: it is another command, or the arguments do not ask for help.</summary>
    public static Command? For(string name, string[] args) => !args.Any(static a => a is "--help" or "-h" or "-?")
        ? null
        : name switch
        {
            "top" => new(name, "Shows nodes, floating IPs, resources, servers and failures, each second. q quits.")
            {
                new Option<bool>("--once") { Description = "print one screen and exit" },
            },
            "history" => new(name, "Lists failovers and planned moves, with their cause and the time of each step.")
            {
                new Argument<string>("latest|info")
                {
                    Description = "latest: only the newest one; info: a summary", Arity = ArgumentArity.ZeroOrOne,
                },
            },
            "explain" => new(name, "Explains why a resource runs where it does, and what would move or block it.")
            {
                new Argument<string>("resource") { Description = "the resource's id" },
                new Option<string>("--node", "-n") { Description = "explain only this node", HelpName = "NODE" },
                new Option<bool>("--json") { Description = "print the explanation as JSON" },
                new Option<string>("--xml-file", "-x")
                {
                    Description = "read a saved CIB instead of the live cluster's", HelpName = "FILE",
                },
            },
            _ => null,
        };
}
