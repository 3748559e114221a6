using Buoy.Balancer.Host;
using Buoy.Composition;

namespace Buoy.Install;

/// <summary>Captures a command's help output, for its manual page and for completion.</summary>
internal static class HelpText
{
    /// <summary>Returns the help of a subcommand or a tool, or an empty string if it has none.</summary>
    public static string Of(string command)
    {
        using var text = new StringWriter();
        if (command is "haproxy" or "balancer")
        {
            // The prefix is empty, so that this process keeps its own name.
            _ = BalancerProgram.Run(["-h"], new BalancerParts(), [], text, text);
            return text.ToString().TrimEnd() + "\n";
        }

        var output = Console.Out;
        var errors = Console.Error;
        Console.SetOut(text);
        Console.SetError(TextWriter.Null);
        try
        {
            // Corosync's tools know no long options.
            string option = command.StartsWith("corosync-", StringComparison.Ordinal) ? "-h" : "--help";
            if (Commands.RunNamed(command, [option], ["buoy", command]) != 0)
            {
                return "";
            }

            return text.ToString().Trim('\n') + "\n";
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(errors);
        }
    }
}
