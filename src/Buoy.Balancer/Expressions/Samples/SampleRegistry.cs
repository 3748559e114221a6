using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.Expressions.Samples.Fetches;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// Returns false if there is no sample. A fetch with several values sets <c>NotLast</c>, and is then called again with
/// the same sample.
/// </summary>
internal delegate bool FetchFunction(SampleScope scope, SampleArguments arguments, ref Sample sample);

/// <summary>
/// Converts a sample, which already has the converter's input type. Returns false if there is no result.
/// </summary>
internal delegate bool ConvertFunction(SampleScope scope, SampleArguments arguments, ref Sample sample);

/// <summary>
/// Checks the arguments when the configuration is read, and stores their parsed form in
/// <see cref="SampleArguments.Data"/>. Returns the error message, or null if the arguments are valid.
/// </summary>
internal delegate string? ArgumentCheck(SampleArguments arguments, SampleContext context);

/// <summary>A fetch.</summary>
/// <param name="Name">Its keyword.</param>
/// <param name="Signature">Arguments as <c>haproxy -dKsmp</c> prints them, without parentheses.</param>
/// <param name="Type">The type of its result. Any means that it is known only at run time.</param>
/// <param name="Source">The kind of data that it reads.</param>
internal sealed record FetchEntry(
    string Name, string Signature, SampleType Type, SampleSource Source, FetchFunction Run, ArgumentCheck? Check = null)
{
    public ArgumentSignature Arguments { get; } = ArgumentSignature.Parse(Signature);

    /// <summary>Whether its value arises in the course of the stream, and is kept for a log line.</summary>
    public bool FollowsStream { get; init; }

    /// <summary>It reads what only a stream with rules keeps, so a log format that names it counts as a rule.</summary>
    public bool NeedsStream { get; init; }

    /// <summary>Its argument is a path. An ACL would ignore further ones behind it, and so leave them open.</summary>
    public bool TakesPath { get; init; }
}

/// <summary>A converter.</summary>
/// <param name="Signature">Arguments as <c>haproxy -dKcnv</c> prints them, without parentheses.</param>
internal sealed record ConverterEntry(
    string Name, string Signature, SampleType Input, SampleType Output, ConvertFunction Run,
    ArgumentCheck? Check = null)
{
    public ArgumentSignature Arguments { get; } = ArgumentSignature.Parse(Signature);

    /// <summary>Whether it uses System.Security.Cryptography, so that a machine without OpenSSL refuses it.</summary>
    public bool NeedsOpenSsl { get; init; }
}

/// <summary>
/// Fetches and converters that need the running balancer (<c>Rules/Fetches</c>). Higher layers register them when the
/// program is loaded, before any keyword is looked up.
/// </summary>
internal static class UpperLayerTables
{
    public static Func<IEnumerable<FetchEntry>> Fetches { get; set; } = static () => [];

    public static Func<IEnumerable<ConverterEntry>> Converters { get; set; } = static () => [];
}

/// <summary>
/// All fetches and converters by keyword.
/// <para>
/// To add some, create a file <c>Fetches.Topic.cs</c> or <c>Converters.Topic.cs</c> with a static class that has
/// <c>static IEnumerable&lt;FetchEntry&gt; Entries()</c> (or ConverterEntry), one entry per keyword, and add one line
/// to the lists below. Those that need the running balancer belong in <c>Rules/Fetches</c>, in the lists of
/// <c>FetchTables</c>. Copy the signature and the types from <c>haproxy -dKsmp,cnv</c> (a converter is printed
/// OUTPUT =&gt; INPUT): a test compares our table with what HAProxy prints. An entry's function is static,
/// allocates nothing, and takes memory for new text from <c>scope.Temporary</c> (<c>Sample.SetCopy</c>). A
/// converter gets its input already cast to its input type. Aliases are entries of their own with the same function.
/// </para>
/// </summary>
internal static class SampleRegistry
{
    private static readonly Dictionary<string, FetchEntry> Fetches = Build(
        [.. ConstantFetches.Entries(), .. HttpFetches.Entries(), .. BodyFetches.Entries(), .. CookieFetches.Entries(),
            .. UrlFetches.Entries(), .. InternalFetches.Entries(), .. BufferFetches.Entries(),
            .. TlsHelloFetches.Entries(),
            .. CaptureFetches.Entries(), .. TlsFetches.Entries(), .. DistccFetches.Entries(),
            .. UpperLayerTables.Fetches()]);

    private static readonly Dictionary<string, ConverterEntry> Converters = BuildConverters(
        [.. BasicConverters.Entries(), .. MapConverters.Entries(), .. NumberConverters.Entries(),
            .. HashConverters.Entries(),
            .. EncodingConverters.Entries(), .. TextConverters.Entries(), .. VariableConverters.Entries(),
            .. TimeConverters.Entries(), .. JsonConverters.Entries(), .. CryptoConverters.Entries(),
            .. ProtobufConverters.Entries(), .. MqttConverters.Entries(), .. FixConverters.Entries(),
            .. ForwardedConverters.Entries(), .. ByteConverters.Entries(), .. VerifyErrorConverters.Entries(),
            .. UpperLayerTables.Converters()]);

    public static IReadOnlyCollection<FetchEntry> AllFetches => Fetches.Values;

    public static IReadOnlyCollection<ConverterEntry> AllConverters => Converters.Values;

    public static FetchEntry? FindFetch(string name) => Fetches.GetValueOrDefault(name);

    public static ConverterEntry? FindConverter(string name) => Converters.GetValueOrDefault(name);

    private static Dictionary<string, FetchEntry> Build(IEnumerable<FetchEntry> entries)
    {
        var table = new Dictionary<string, FetchEntry>(StringComparer.Ordinal);
        foreach (var e in entries)
        {
            table.Add(e.Name, e);
        }

        return table;
    }

    private static Dictionary<string, ConverterEntry> BuildConverters(IEnumerable<ConverterEntry> entries)
    {
        var table = new Dictionary<string, ConverterEntry>(StringComparer.Ordinal);
        foreach (var e in entries)
        {
            table.Add(e.Name, e);
        }

        return table;
    }
}
