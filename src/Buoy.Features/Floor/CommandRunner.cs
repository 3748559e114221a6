using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Buoy.Shell.Language;

namespace Buoy.Features.Floor;

/// <summary>Runs one of Buoy's own commands, and turns a wrong command line or a failure into a message.</summary>
internal static class CommandRunner
{
    public static Command RootOf(IEnumerable<Command> commands)
    {
        var root = new Command("buoy") { new System.CommandLine.Help.HelpOption() };
        foreach (var command in commands)
        {
            root.Add(command);
        }

        return root;
    }

    /// <summary>Runs a command as a step of another one, and returns its exit status.</summary>
    public static int Run(Command command, params string[] arguments) =>
        Run(RootOf([command]), [command.Name, .. arguments], Console.Out, Console.Error, usageStatus: 1);

    /// <summary>Runs the command that the first argument names, and returns its exit status.</summary>
    /// <param name="usageStatus">The exit status for a wrong command line.</param>
    public static int Run(Command root, string[] args, TextWriter output, TextWriter error, int usageStatus)
    {
        var parsed = root.Parse(args);
        var problems = UsageProblems(parsed);
        if (problems.Count == 0)
        {
            return Invoke(parsed, args, output, error, usageStatus);
        }

        if (MistypedCommand(parsed) is { } mistyped)
        {
            problems = [mistyped];
        }

        string path = string.Join(' ', parsed.Tokens.Where(static t => t.Type == TokenType.Command));
        problems.ForEach(problem => error.WriteLine($"buoy {path}: {problem}"));
        error.WriteLine($"'buoy help {path}' lists its arguments and options.");
        return usageStatus;
    }

    private static List<string> UsageProblems(ParseResult parsed)
    {
        bool isHelp = parsed.Action is not ParseErrorAction && parsed.Action != parsed.CommandResult.Command.Action;
        if (isHelp)
        {
            return [];
        }

        if (UnknownOption(parsed) is { } unknown)
        {
            return [$"unknown option '{unknown}'"];
        }

        return [.. parsed.Errors.Select(static e => e.Message)];
    }

    private static int Invoke(ParseResult parsed, string[] args, TextWriter output, TextWriter error, int usageStatus)
    {
        bool isHelp = parsed.Action != parsed.CommandResult.Command.Action;
        if (!isHelp && ManifestPod.RefusalOf(args[0]) is { } refusal)
        {
            error.WriteLine($"buoy {args[0]}: {refusal}");
            return 1;
        }

        try
        {
            return parsed.Invoke(new() { Output = output, Error = error, EnableDefaultExceptionHandler = false });
        }
        catch (Exception e) when (CommandFailure.Describe(e, args) is { } problem)
        {
            error.WriteLine($"buoy {args[0]}: {problem}");
            return usageStatus;
        }
        catch (Exception e)
        {
            // A bug keeps its stack trace, for the report.
            error.WriteLine($"Unhandled exception: {e}");
            return 1;
        }
    }

    private static string? MistypedCommand(ParseResult parsed)
    {
        string[] known = [.. parsed.CommandResult.Command.Subcommands.Where(static c => !c.Hidden).Select(c => c.Name)];
        if (known is [] || parsed.UnmatchedTokens is not [var word, ..] || word is ['-', ..])
        {
            return null;
        }

        string hint = NameSuggestions.DidYouMean(word, known) ?? $"expected {string.Join(", ", known)}";
        return $"unknown command '{word}'; {hint}";
    }

    /// <summary>
    /// Returns the first unknown option, or null. System.CommandLine would take it for an argument if the command
    /// accepts one more.
    /// </summary>
    private static string? UnknownOption(ParseResult parsed) => parsed.CommandResult.Children.OfType<ArgumentResult>()
        .SelectMany(static a => a.Tokens).Select(static t => t.Value).Concat(parsed.UnmatchedTokens)
        .Intersect(parsed.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash).Select(static t => t.Value))
        .FirstOrDefault(static word => word is ['-', _, ..]);
}
