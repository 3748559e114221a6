using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Records certificates, CA and CRL files and ticket keys in the journal. A transaction stays on its node until it is
/// committed.
/// </summary>
internal sealed class TlsChanges(Configuration.BalancerConfig config)
{
    private byte[] _sharedTickets = [];

    public static Func<Change>? Certificate(CliContext c, string[] words)
    {
        if (c.Plane.State.Config.Certificates.Changes.Pending is not { Texts: var t })
        {
            return null;
        }

        return () => new(ContentKey(c, words),
        [
            "_cert", words[3], Text(t.Pem), Text(t.Key), t.IsKeyNamed ? "named" : "", Text(t.Issuer),
            Text(t.Status), Text(t.Timestamps),
        ]) { IsSecret = true };
    }

    public static Func<Change>? Authorities(CliContext c, string[] words)
    {
        if (c.Plane.State.Config.Certificates.Changes.PendingAuthorities.GetValueOrDefault(words[2]) is not { } pending)
        {
            return null;
        }

        return () => new(ContentKey(c, words), ["_authorities", words[2], words[3], Text(pending.Pem)]);
    }

    public static Func<Change> File(CliContext _, string[] words) =>
        () => new(Journal.KeyOf(words[2], words[3]), words);

    public static Func<Change> ListLine(CliContext c, string[] words) =>
        () => new(Journal.KeyOf("crt-list", words[3]), words) { Appends = true, Payload = c.Session.Payload };

    public static Func<Change> Rotation(CliContext c, string[] words) => () => new(Journal.KeyOf(words[2]), words)
    {
        Appends = true, Payload = c.Session.Payload, IsSecret = words[2] == "tls-key",
    };

    /// <summary>Runs <c>_cert</c> and <c>_authorities</c>.</summary>
    public CliReply Commit(CliContext c, string[] w)
    {
        var changes = config.Certificates.Changes;
        return CliCertificates.WithoutOpenSsl ?? changes.Aside(() =>
        {
            if (w is ["_authorities", var kind, var file, var pem])
            {
                changes.PendingAuthorities[kind] = (file, ByteText.Bytes(pem));
                return CliCommands.RunHere(c, ["commit", "ssl", kind, file]);
            }

            changes.Prepare(w[1], new CertificateTexts(ByteText.Bytes(w[2]))
            {
                Key = Bytes(w[3]), IsKeyNamed = w[4].Length > 0, Issuer = Bytes(w[5]), Status = Bytes(w[6]),
                Timestamps = Bytes(w[7]),
            });
            return CliCommands.RunHere(c, ["commit", "ssl", "cert", w[1]]);
        });
    }

    /// <summary>The keys that this process has made for session tickets, if the journal lacks them.</summary>
    public IEnumerable<Change> Tickets()
    {
        if (config.Tickets?.Export() is { } keys && !keys.AsSpan(sizeof(long)).SequenceEqual(_sharedTickets))
        {
            _sharedTickets = keys[sizeof(long)..];
            yield return new Change(Journal.KeyOf("tickets"), ["_tickets", Text(keys)]) { IsSecret = true };
        }
    }

    /// <summary>Runs <c>_tickets KEYS</c>.</summary>
    /// <param name="ageMs">
    /// The age of the journal entry. A key must not get younger each time that it is passed to another process.
    /// </param>
    public CliReply TakeTickets(string[] words, long ageMs)
    {
        byte[] keys = ByteText.Bytes(words[1]);
        _sharedTickets = keys[sizeof(long)..];
        config.Tickets?.Import([.. BitConverter.GetBytes(BitConverter.ToInt64(keys) + ageMs), .. _sharedTickets]);
        return CliReply.Done;
    }

    /// <summary>
    /// The first committed content stays in the journal under its own key, because a list or server that was added
    /// after it needs the file to have content.
    /// </summary>
    private static string ContentKey(CliContext c, string[] words)
    {
        string first = Journal.KeyOf(words[2], words[3], "first");
        if (c.Plane.Cli.Replica?.Has(first) == true)
        {
            return Journal.KeyOf(words[2], words[3], "last");
        }

        return first;
    }

    private static string Text(byte[]? bytes) => ByteText.Of(bytes);

    private static byte[]? Bytes(string text) => text.Length > 0 ? ByteText.Bytes(text) : null;
}
