using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary><c>option forwarded</c> (configuration manual of 3.2, 4.2).</summary>
internal static class ForwardedParser
{
    /// <summary>The default expression of each parameter. <c>WORD-expr</c> replaces it.</summary>
    private static readonly Dictionary<string, string> Usual = new()
    {
        ["host"] = "req.fhdr(host)", ["by"] = "dst", ["by_port"] = "dst_port", ["for"] = "src",
        ["for_port"] = "src_port",
    };

    /// <summary>Returns null after reporting an alert.</summary>
    public static ForwardedAction? Parse(RuleSection section)
    {
        string[] words = section.Context.Words.Count > 2 ? [.. section.Context.Words.Skip(2)] : ["proto", "for"];
        var parts = new Dictionary<string, SampleExpression>();
        var samples = section.Samples(SamplePlaces.BackendHttpRequest, "option forwarded");
        var rest = new Queue<string>(words.Where(static w => w != "proto"));
        while (rest.TryDequeue(out string? word))
        {
            string key = word.EndsWith("-expr", StringComparison.Ordinal) ? word[..^"-expr".Length] : word;
            string error = $"expects proto, or {string.Join(", ", Usual.Keys)}, each alone or with '-expr <expr>'";
            if (!Usual.TryGetValue(key, out string? text) || (key != word && !rest.TryDequeue(out text))
                || SampleParser.Parse(text, samples, out error) is not { } expression)
            {
                section.Context.Alert($"'option forwarded {word}' : {error}.");
                return null;
            }

            parts[key] = expression;
        }

        return new ForwardedAction(words.Contains("proto"), parts.GetValueOrDefault("host"),
        [
            .. new[] { "by", "for" }.Where(parts.ContainsKey).Select(key => new ForwardedNode(
                key, parts[key], parts.GetValueOrDefault(key + "_port"), words.Contains(key + "-expr"))),
        ]);
    }
}
