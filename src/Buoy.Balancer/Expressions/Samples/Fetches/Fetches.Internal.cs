using Buoy.Balancer.Engine.Io;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>Fetches on the process, the clock and random numbers (manual 7.3.2).</summary>
internal static class InternalFetches
{
    private const int UuidVersion = 4;
    private const long MicrosecondsPerMs = 1000;

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("date", "[integer,string]", SampleType.Sint, SampleSource.Constant, Date, CheckDate),
        new("date_us", "", SampleType.Sint, SampleSource.Constant, Microseconds),
        new("env", "string", SampleType.Str, SampleSource.Constant, Kept, CheckEnvironment),
        new("hostname", "", SampleType.Str, SampleSource.Constant, Kept,
            (a, _) => Keep(a, HostName.Full)),
        new("nbproc", "", SampleType.Sint, SampleSource.Constant, One),
        new("proc", "", SampleType.Sint, SampleSource.Constant, One),
        new("rand", "[integer]", SampleType.Sint, SampleSource.Constant, Random),
        new("thread", "", SampleType.Sint, SampleSource.Constant, Thread),
        new("uuid", "[integer]", SampleType.Str, SampleSource.Constant, Uuid, CheckUuid),
    ];

    private static string? CheckDate(SampleArguments arguments, SampleContext context)
    {
        string unit = arguments[1]?.Text ?? "s";
        long? perSecond = unit switch { "s" or "" => 1, "ms" => 1000, "us" => 1_000_000, _ => null };
        arguments.Data = perSecond;
        return perSecond is null ? $"the unit '{unit}' is none of s, ms and us" : null;
    }

    private static bool Date(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var now = scope.Clock();
        sample.SetInteger(((long)arguments.Data! switch
        {
            1 => now.ToUnixTimeSeconds(),
            1000 => now.ToUnixTimeMilliseconds(),
            _ => (now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond,
        }) + arguments.Integer(0, 0));
        sample.Flags |= SampleFlags.MayChange;
        return true;
    }

    private static bool Microseconds(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var now = scope.Clock();
        sample.SetInteger((now - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond % (
            1000 * MicrosecondsPerMs));
        sample.Flags |= SampleFlags.MayChange;
        return true;
    }

    /// <summary>Stores a constant text in pinned memory, so that samples can point to it.</summary>
    private static string? Keep(SampleArguments arguments, string text)
    {
        arguments.Data = new SampleArgument(ArgumentType.Text, text);
        return null;
    }

    private static string? CheckEnvironment(SampleArguments arguments, SampleContext context)
    {
        string name = arguments[0]?.Text ?? "";
        string? value = ReferencedFiles.Variable(name, Environment.GetEnvironmentVariable(name));
        if (value is null)
        {
            return null;
        }

        return Keep(arguments, Language.ByteText.FromSystem(value));
    }

    private static unsafe bool Kept(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (arguments.Data is not SampleArgument text)
        {
            return false;
        }

        sample.SetText(text.Data, text.Length);
        return true;
    }

    private static bool One(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetInteger(1);
        return true;
    }

    private static bool Thread(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetInteger(scope.Shard);
        return true;
    }

    private static bool Random(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        uint number = (uint)System.Random.Shared.NextInt64();
        if (scope.Running?.Trace is { } trace)
        {
            trace.Caveat(Trials.Caveat.Random);
            number = RepeatableNumber(scope);
        }

        long range = arguments.Integer(0, 0);
        sample.SetInteger(range > 0 ? (long)((UInt128)number * (ulong)range >> 32) : number);
        sample.Flags |= SampleFlags.MayChange;
        return true;
    }

    /// <summary>A request gets the same number in each candidate, or else equal files would differ.</summary>
    private static unsafe uint RepeatableNumber(SampleScope scope)
    {
        var source = scope.Source;
        var hash = new System.IO.Hashing.XxHash32();
        hash.Append(Sockets.Bytes(&source));
        hash.Append(scope.Request.Present ? scope.Request.UriBytes : default);
        return hash.GetCurrentHashAsUInt32();
    }

    private static string? CheckUuid(SampleArguments arguments, SampleContext context)
    {
        if (arguments.Integer(0, UuidVersion) is UuidVersion or 7)
        {
            return null;
        }

        return $"Unsupported UUID version: '{arguments[0]!.Text}'";
    }

    private static bool Uuid(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        Span<byte> text = stackalloc byte[36];
        var id = arguments.Integer(0, UuidVersion) == UuidVersion ? Guid.NewGuid() : Guid.CreateVersion7(scope.Clock());
        return id.TryFormat(text, out int n) && sample.SetCopy(scope, text[..n]);
    }
}
