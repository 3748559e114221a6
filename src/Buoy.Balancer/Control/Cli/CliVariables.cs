using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Control.Cli;

/// <summary>get var and set var (management manual 9.3): variables of the process.</summary>
internal static unsafe class CliVariables
{
    public static CliReply Get(CliContext c, string[] words)
    {
        if (words.Length < 3)
        {
            return CliReply.Error("Missing process-wide variable identifier.");
        }

        using var scope = new SampleScope { ProcessVariables = c.Plane.State.Variables };
        var sample = default(Sample);
        if (VariableName.Parse(words[2], out _) is not { Scope: VariableScope.Process } name
            || !scope.TryGetVariable(name, ref sample))
        {
            return CliReply.Error("Variable not found.");
        }

        string type = sample.Type == SampleType.Method ? "meth" : sample.Type.ToString().ToLowerInvariant();
        if (SampleCasts.Apply(scope, ref sample, SampleType.Str))
        {
            return new CliReply($"{words[2]}: type={type} value=<{Shown(sample)}>\n");
        }

        return CliReply.Error("Variable not found.");
    }

    /// <summary>Returns the sample's text, with a dot for each byte that is not printable ASCII.</summary>
    private static string Shown(in Sample sample) =>
        string.Concat(ByteText.Of(sample.Bytes).Select(c => c is >= ' ' and <= '~' ? c : '.'));

    /// <summary>set var NAME (EXPRESSION | expr EXPRESSION | fmt FORMAT).</summary>
    public static CliReply Set(CliContext c, string[] words)
    {
        if (!c.Session.Experimental)
        {
            return CliReply.Error("Send 'experimental-mode on' before this command.");
        }

        if (words.Length < 4)
        {
            return CliReply.Error(words.Length < 3 ? "Missing process-wide variable identifier."
                : "After the variable's name, give an expression, or 'fmt' and a format.");
        }

        var name = VariableName.Parse(words[2], out string error);
        if (name is not { Scope: VariableScope.Process })
        {
            if (name is null)
            {
                return CliReply.Error($"'set var': {error}");
            }

            return CliReply.Error($"'set var' expects a name that begins with proc., but got '{words[2]}'.");
        }

        var context =
            new SampleContext { Places = SamplePlaces.Cli, What = "CLI", Patterns = c.Plane.State.Config.Patterns };
        using var scope = new SampleScope
        {
            ProcessVariables = c.Plane.State.Variables, Config = c.Plane.State.Config, State = c.Plane.State,
        };
        var value = default(Sample);
        if (words[3] == "fmt" && words.Length > 4)
        {
            if (Logging.LogFormat.Parse(words[4], context, out error) is not { } format)
            {
                return CliReply.Error(error);
            }

            value.SetText(ScratchText.Of(scope, format, out int length), length);
            if (scope.Failure is { } failure)
            {
                return CliReply.Error(failure);
            }

            scope.SetVariable(name.Value, value);
            return CliReply.Done;
        }

        int at = words[3] == "expr" && words.Length > 4 ? 4 : 3;
        var expression = SampleParser.Parse(words, ref at, context, out error);
        if (expression is null)
        {
            return CliReply.Error(error);
        }

        if (SampleParser.CheckPlace(expression, SamplePlaces.Cli, $"set-var({words[2]})") is { Length: > 0 } misplaced)
        {
            return CliReply.Error(misplaced);
        }

        if (expression.Evaluate(scope, out value))
        {
            scope.SetVariable(name.Value, value);
        }

        return CliReply.Done;
    }
}
