using System.CommandLine;

namespace Buoy.Composition;

/// <summary><c>buoy help [COMMAND]</c>.</summary>
internal static class HelpCommand
{
    public static Command Create()
    {
        var words = new Argument<string[]>("command") { Description = "a command or a tool", HelpName = "command" };
        words.CompletionSources.Add(static _ => CommandTree.All.Select(static e => e.Name).Union(Commands.Names));
        var root = new Command("help", "Lists the commands, or describes one of them.") { words };
        root.SetAction(p => (p.GetValue(words) ?? []) switch
        {
            [] => List(),
            ["crm", .. var topic] => Commands.RunNamed("crm", ["help", .. topic], []),
            [var name, .. var rest] when CommandTree.Has(name) => Commands.RunNamed(name, [.. rest, "--help"], []),
            [var name, ..] => name == "balancer" || Commands.Names.Contains(name) ? Tool(name) : Commands.Unknown(name),
        });
        return root;
    }

    public static int List()
    {
        Console.WriteLine("Buoy is a highly available load balancer with a floating IP (VIP).");
        foreach (var entry in CommandTree.All)
        {
            Console.Write(entry.Heading is null ? "" : $"\n{entry.Heading}\n");
            Console.WriteLine($"  buoy {entry.Usage,-27} {entry.Summary}");
        }

        Console.WriteLine("\n'buoy help COMMAND' describes one of them.");
        Console.WriteLine("Buoy also acts as these programs, as a subcommand or through a link with that name:");
        Console.WriteLine("  " + string.Join(' ', Commands.Names));
        return 0;
    }

    private static int Tool(string name)
    {
        if (Install.HelpText.Of(name) is { Length: > 1 } text)
        {
            Console.Write(text);
        }
        else
        {
            Console.Write($"{name} takes the arguments of the program that it replaces.\n");
        }

        return 0;
    }
}
