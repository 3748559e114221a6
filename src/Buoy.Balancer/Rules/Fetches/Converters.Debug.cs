using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>The <c>debug</c> converter, which logs the sample that passes through it (manual 7.3.1, "debug").</summary>
internal static class DebugConverters
{
    /// <summary>The sink that is used if none is named.</summary>
    private const string DefaultSink = "buf0";

    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("debug", "[string,string]", SampleType.Any, SampleType.Any, Log),
    ];

    private static bool Log(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var copy = sample;
        string text = SampleCasts.Apply(scope, ref copy, SampleType.Str) ? ByteText.Of(copy.Bytes) : "";
        string type = sample.Type == SampleType.Method ? "meth" : sample.Type.ToString().ToLowerInvariant();
        string sink = arguments[1] is { Length: > 0 } named ? named.Text : DefaultSink;
        string shown = string.Concat(text.Select(c => c is < ' ' or > '~' ? '.' : c));
        scope.State?.Events?.Invoke(sink, $"[debug] {arguments[0]?.Text}: type={type} <{shown}>");
        return true;
    }
}
