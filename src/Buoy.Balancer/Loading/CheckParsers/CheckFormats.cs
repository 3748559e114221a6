using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>
/// Log-formats, expressions and variables of check rules (configuration manual 4.2 <c>tcp-check set-var</c> …).
/// </summary>
/// <param name="proxy">
/// The name of the section, empty in defaults. Names in expressions that have no section refer to this one.
/// </param>
internal sealed class CheckFormats(LoadingContext context, string proxy)
{
    /// <summary>Parses an argument as a log format. An error message quotes <paramref name="shown"/>.</summary>
    public CheckText Text(string text, string shown)
    {
        try
        {
            return Text(text);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException($"'{shown}' invalid log-format string ({e.Message}).\n.");
        }
    }

    /// <summary>Parses a log format, and throws the format parser's error message unchanged.</summary>
    public CheckText Text(string text)
    {
        var format = LogFormat.Parse(text, Samples("log-format"), out string error);
        if (format is null)
        {
            throw new ConfigurationException(error);
        }

        return new CheckText(text) { Format = format };
    }

    /// <summary>Parses a sample expression that is written as one word.</summary>
    /// <param name="what">What the expression is for, in messages: "port" or "status-code".</param>
    public SampleExpression Expression(string text, string what)
    {
        string head = $"the expression of {what} is invalid: ";
        var expression = SampleParser.Parse(text, Samples(what), out string error);
        if (expression is null)
        {
            throw new ConfigurationException($"{head}{error}.");
        }

        if (SampleParser.CheckPlace(expression, SamplePlaces.Check, text) is { } wrong)
        {
            throw new ConfigurationException($"{head}{wrong}.");
        }

        return expression;
    }

    /// <summary>Parses <c>set-var(NAME[,CONDITION…])</c>, <c>set-var-fmt(…)</c> or <c>unset-var(NAME)</c>.</summary>
    public CheckStep Variable(string verb)
    {
        string head = $"'{verb}' : ";
        string action = context[1];
        if (!action.Contains('(', StringComparison.Ordinal))
        {
            throw new ConfigurationException($"{head}invalid or incomplete action '{verb}'. {Expected}");
        }

        if (!action.EndsWith(')'))
        {
            throw new ConfigurationException($"{head}incomplete argument after action '{action}'. {Expected}");
        }

        string[] inside = action[(verb.Length + 1)..^1].Split(',');
        if (inside[0].Length == 0)
        {
            throw new ConfigurationException($"{head}the name of the variable is missing.");
        }

        if (VariableName.Parse(inside[0], out string error, following: ")") is not { } name)
        {
            throw new ConfigurationException($"{head}{error.TrimEnd('.')}.");
        }

        if (verb == "unset-var")
        {
            if (inside.Length > 1)
            {
                throw new ConfigurationException(
                    $"{head}unset-var takes only the name of a variable, and no conditions.");
            }

            return new CheckUnsetVariable { Name = name };
        }

        string[] conditions = [.. inside.Skip(1).Where(c => c.Length > 0)];
        if (conditions.FirstOrDefault(c => !VariableConverters.IsCondition(c)) is { } unknown)
        {
            throw new ConfigurationException($"{head}unknown condition \"{unknown}\".");
        }

        try
        {
            if (verb == "set-var")
            {
                return new CheckSetVariable { Name = name, Conditions = conditions, Expression = Value() };
            }

            return new CheckSetVariable { Name = name, Conditions = conditions, Value = Text(context[2]) };
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException($"{head}{e.Message}.");
        }
    }

    private const string Expected =
        "expected a variable in parentheses, as in set-var(check.name).";

    /// <summary>
    /// Parses the expression of <c>set-var</c>. As in HAProxy, words after the expression are ignored.
    /// </summary>
    private SampleExpression Value()
    {
        int at = 2;
        var expression = SampleParser.Parse(context.Words, ref at, Samples("set-var"), out string error)
            ?? throw new ConfigurationException(error);
        if (SampleParser.CheckPlace(expression, SamplePlaces.Check, context[1]) is { } wrong)
        {
            throw new ConfigurationException(wrong);
        }

        return expression;
    }

    private SampleContext Samples(string what) => new()
    {
        Places = SamplePlaces.Check, What = what, Proxy = proxy, Place = context.Place, Pending = context.Rules.Pending,
        Patterns = context.Patterns,
        Added = context.Samples,
    };
}
