using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Replication;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Certificates, CA and CRL files and ticket keys in the journal. A transaction is its node's own until the commit.
/// </summary>
internal sealed class TlsChanges(Configuration.BalancerConfig config, Journal journal)
{
    private byte[] _sharedTickets = [];

    /// <summary>Null: the command changes none of these. Asked before the command runs.</summary>
    public Func<Change>? Describe(string[] words, string? payload)
    {
        var change = words switch
        {
            ["commit", "ssl", "cert", var path, ..] when config.Certificates.Changes.Pending is { Texts: var t } =>
                new Change(ContentKey("cert", path),
                [
                    "_cert", path, Text(t.Pem), Text(t.Key), t.IsKeyNamed ? "named" : "", Text(t.Issuer),
                    Text(t.Status), Text(t.Timestamps),
                ]) { IsSecret = true },
            ["commit", "ssl", var kind, var path, ..] when config.Certificates.Changes.PendingAuthorities is { } p =>
                new(ContentKey(kind, path), ["_authorities", kind, path, Text(p.Pem)]),
            ["new" or "del", "ssl", "cert" or "ca-file" or "crl-file", var path, ..] =>
                new(Journal.KeyOf(words[2], path), words),
            ["add" or "del", "ssl", "crt-list", var list, ..] =>
                new(Journal.KeyOf("crt-list", list), words) { Appends = true, Payload = payload },
            ["set", "ssl", "ocsp-response" or "tls-key", ..] => new(Journal.KeyOf(words[2]), words)
            {
                Appends = true, Payload = payload, IsSecret = words[2] == "tls-key",
            },
            _ => null,
        };
        return change is null ? null : () => change;
    }

    /// <summary>Runs <c>_cert</c> and <c>_authorities</c>.</summary>
    public CliReply Commit(CliContext c, string[] w)
    {
        var changes = config.Certificates.Changes;
        return changes.Aside(() =>
        {
            if (w is ["_authorities", var kind, var file, var pem])
            {
                changes.PendingAuthorities = (file, ByteText.Bytes(pem));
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
    /// <param name="ageMs">Of the entry. A key must not get younger each time that it is handed on.</param>
    public CliReply TakeTickets(string[] words, long ageMs)
    {
        byte[] keys = ByteText.Bytes(words[1]);
        _sharedTickets = keys[sizeof(long)..];
        config.Tickets?.Import([.. BitConverter.GetBytes(BitConverter.ToInt64(keys) + ageMs), .. _sharedTickets]);
        return CliReply.Done;
    }

    /// <summary>The first content stays in the journal: a list or server that was added after it needs one.</summary>
    private string ContentKey(string kind, string path) =>
        Journal.KeyOf(kind, path, journal[Journal.KeyOf(kind, path, "first")] is null ? "first" : "last");

    private static string Text(byte[]? bytes) => ByteText.Of(bytes);

    private static byte[]? Bytes(string text) => text.Length > 0 ? ByteText.Bytes(text) : null;
}
