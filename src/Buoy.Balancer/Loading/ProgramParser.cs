using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>The lines of a program section (management manual 3; configuration manual 3.7).</summary>
internal sealed class ProgramParser(LoadingContext context, string name)
{
    private ProgramConfig _program = new(name, [], null, null, StartOnReload: true);

    public string Name => name;

    public ProgramConfig Build() => _program;

    /// <summary>Called when all files have been read.</summary>
    public void End()
    {
        if (_program.Command.Count == 0)
        {
            context.Add(Severity.Alert, $"config : the program section '{name}' has nothing to run. Add a 'command' "
                + "line.");
        }
    }

    public void Parse()
    {
        string k = context.Keyword;
        string a = context[1];
        if (context.Negated && k != "option")
        {
            context.AlertTight(
                "this keyword cannot be turned off with no or default. Remove the line instead.");
            return;
        }

        switch (k)
        {
            case "command" when a.Length == 0:
                context.AlertTight("'command' expects a program, and then its arguments.");
                break;
            case "command":
                _program = _program with { Command = [.. context.Words.Skip(1).Select(ByteText.ToSystem)] };
                break;
            case "user" or "group" when a.Length == 0:
                context.AlertTight($"'{k}' expects a {k} name.");
                break;
            case "user" or "group" when context.AtMost(1):
                Identity(k, a);
                break;
            case "user" or "group":
                break;
            case "option" when a.Length == 0:
                context.AlertTight("'option' expects an option name.");
                break;
            case "option" when a != "start-on-reload":
                context.Alert($"unknown option '{a}'.");
                break;
            case "option" when context.AtMost(1, "option start-on-reload"):
                _program = _program with { StartOnReload = !context.Negated };
                break;
            case "option":
                break;
            default:
                context.Alert($"unknown keyword '{k}' in 'program' section");
                break;
        }
    }

    private void Identity(string k, string a)
    {
        int? id = k == "user" ? context.FindUser(a) : context.FindGroup(a);
        if (id is null)
        {
            context.Alert($"cannot find {k} id for '{a}' (0:Success)");
        }
        else
        {
            _program = k == "user" ? _program with { User = id } : _program with { Group = id };
        }
    }
}
