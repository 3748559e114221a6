using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Parses the global <c>set-var</c> and <c>set-var-fmt</c> (manual 3.1), which set process variables before the first
/// connection.
/// </summary>
internal static class InitialVariableParser
{
    public static void Parse(LoadingContext context)
    {
        string k = context.Keyword;
        bool format = k == "set-var-fmt";
        string text = context[1];
        if (text.Length == 0 || context[2].Length == 0)
        {
            context.Alert($"'{k}' expects a variable such as proc.name, and then "
                + $"{(format ? "a format string" : "a sample expression")}.");
            return;
        }

        var name = VariableName.Parse(text, out string error);
        if (name is null)
        {
            context.Alert($"'{k}': {error}");
            return;
        }

        if (name.Value.Scope != VariableScope.Process)
        {
            context.Alert(
                $"'{k}' expects a name that begins with proc. in the global section, but got '{text}'.");
            return;
        }

        RuleAction? action = format ? Format(context, name.Value, out error)
            : Expression(context, name.Value, out error);
        if (action is null)
        {
            context.Alert(error);
            return;
        }

        context.Rules.Variables.Add(new Rule(action, null, context.Place));
    }

    private static SampleContext Samples(LoadingContext context) => new()
    {
        Places = SamplePlaces.Configuration, What = "global", Proxy = "", Place = context.Place,
        Patterns = context.Patterns,
        Added = context.Samples,
    };

    private static SetVariableFormatAction? Format(LoadingContext context, VariableName name, out string error)
    {
        var format = Logging.LogFormat.Parse(context[2], Samples(context), out error);
        return format is null ? null : new SetVariableFormatAction(name, format);
    }

    private static SetVariableAction? Expression(LoadingContext context, VariableName name, out string error)
    {
        int at = 2;
        var expression = SampleParser.Parse(context.Words, ref at, Samples(context), out error);
        if (expression is not null
            && SampleParser.CheckPlace(expression, SamplePlaces.Configuration, $"set-var({context[1]})") is { } wrong)
        {
            expression = null;
            error = wrong;
        }

        return expression is null ? null : new SetVariableAction(name, expression);
    }
}
