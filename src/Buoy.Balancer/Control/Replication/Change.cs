using System.IO.Hashing;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Turns a command into a change. It is called before the command runs, while what that deletes still exists. Its
/// result is called only if the command succeeds, so that part needs no checks. Null: the command changes nothing.
/// </summary>
internal delegate Func<Change>? Describer(CliContext c, string[] words);

/// <summary>How a change reaches the other nodes.</summary>
internal enum ChangeRoute
{
    Journal,

    /// <summary>The balancers that run now get it. Their counters and tables pass its effect on.</summary>
    Event,

    /// <summary>With the next batch of the stick tables.</summary>
    Tables,
}

/// <summary>A change of runtime state, in a form that means the same to every balancer of the cluster.</summary>
/// <param name="Key">What it is about. It replaces the earlier changes at and below that key.</param>
/// <param name="Words">A command of the runtime API, or one that begins with an underscore and only travels.</param>
internal sealed record Change(string Key, string[] Words)
{
    /// <summary>Limits what it replaces: see <see cref="Frame.Until"/>.</summary>
    public string Until { get; init; } = "";

    /// <summary>It replaces nothing, and running it twice is not the same as once.</summary>
    public bool Appends { get; init; }

    public bool IsSecret { get; init; }

    /// <summary>See <see cref="Frame.IsLocal"/>.</summary>
    public bool IsLocal { get; init; }

    public string? Payload { get; init; }

    /// <summary>Identifies the command as it was typed; 0: nobody typed it.</summary>
    public ulong Typed { get; init; }

    /// <summary>The response that it got.</summary>
    public string Response { get; init; } = "";

    public ChangeRoute ChangeRoute { get; private init; }

    /// <summary>For a command that travels as it was typed, and replaces the earlier one with its key.</summary>
    public static Describer Setting(Func<string[], string[]> key) =>
        (_, words) => () => new(Journal.KeyOf(key(words)), words);

    public static Func<Change> Broadcast(CliContext _, string[] words) =>
        () => new("", words) { ChangeRoute = ChangeRoute.Event };

    public static Func<Change> OfTable(CliContext _, string[] words) =>
        () => new("", words) { ChangeRoute = ChangeRoute.Tables };

    public static ulong DigestOf(string[] words, string? payload) =>
        XxHash3.HashToUInt64(ByteText.Bytes($"{string.Join('\n', words)}\n{payload}"));

    public byte[] ToBytes() => new JournalCommand(Typed, Appends, Response, Payload ?? "", Words).ToBytes();

    public static Change Read(string key, ReadOnlyMemory<byte> body)
    {
        var (typed, appends, response, payload, words) = JournalCommand.Read(body);
        return new Change(key, words)
        {
            Typed = typed, Appends = appends, Response = response, Payload = payload.Length > 0 ? payload : null,
        };
    }
}
