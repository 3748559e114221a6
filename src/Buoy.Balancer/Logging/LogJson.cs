using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>The items of a format as values of JSON (<c>%{+json}</c>), byte by byte as the original has them.</summary>
internal static class LogJson
{
    /// <param name="type">What the format asks for; null = the sample's own.</param>
    public static string Of(SampleExpression expression, SampleScope scope, SampleType? type)
    {
        if (!expression.Evaluate(scope, out var sample) || !SampleCasts.Apply(scope, ref sample,
            type == SampleType.Bool ? SampleType.Sint
            : (type ??= sample.Type is SampleType.Bool or SampleType.Sint ? sample.Type : SampleType.Str)))
        {
            return Text("");
        }

        return type == SampleType.Str ? Text(ByteText.Of(sample.Bytes)) : Number(sample.Integer, type);
    }

    /// <param name="text">What the variable is in a plain line.</param>
    public static string Of(LogVariable variable, string text, SampleType? type) =>
        text.Length == 0 && variable is >= LogVariable.RequestHeaders and <= LogVariable.ResponseHeadersClf ? "null"
        : type != SampleType.Str && !IsWords(variable) && long.TryParse(text, out long n) ? Number(n, type)
        : Text(text);

    public static string Text(string text)
    {
        var s = new StringBuilder("\"");
        foreach (char c in text)
        {
            _ = "\"\\\b\f\n\r\t".IndexOf(c) is >= 0 and var at ? s.Append('\\').Append("\"\\bfnrt"[at])
                : c is < ' ' or > '~' ? s.Append($"\\u{(int)c:X4}") : s.Append(c);
        }

        return s.Append('"').ToString();
    }

    private static string Number(long n, SampleType? type) =>
        type != SampleType.Bool ? $"{n}" : n != 0 ? "true" : "false";

    /// <summary>It stays a text where it happens to be digits.</summary>
    private static bool IsWords(LogVariable variable) =>
        variable is (>= LogVariable.RequestCookie and <= LogVariable.UniqueId) or LogVariable.Backend
            or LogVariable.Frontend or LogVariable.FrontendTransport or LogVariable.Server
            or LogVariable.RequestHeadersClf or LogVariable.ResponseHeadersClf;
}
