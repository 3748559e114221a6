using System.Globalization;
using System.Text;

namespace Buoy.Replication;

/// <summary>What a list of <see cref="PartDigest"/>s stands for. Released values never change.</summary>
public enum DigestScope
{
    Changes = 0,
    All = 1,
    NoBalancer = 2,
}

/// <summary>One server, frontend, list or certificate, as a balancer has it.</summary>
/// <param name="Key">Kind and name, as in the journal.</param>
/// <param name="Basis">
/// The digest of the part's definition in the configuration files, or 0 if they do not have it.
/// </param>
/// <param name="Value">
/// The digest of the part's current state, 0 if it does not exist, or null while it is being changed.
/// </param>
public readonly record struct PartDigest(string Key, long Basis, long? Value)
{
    public static byte[] Write(IEnumerable<PartDigest> all) => Encoding.UTF8.GetBytes(
        string.Concat(all.Select(static p => FormattableString.Invariant($"{p.Basis} {p.Value} {p.Key}\0"))));

    public static IEnumerable<PartDigest> Read(ReadOnlyMemory<byte> body) =>
        from item in Encoding.UTF8.GetString(body.Span).Split('\0')
        let words = item.Split(' ', 3)
        where words.Length == 3
        select new PartDigest(words[2], Number(words[0]) ?? 0, Number(words[1]));

    private static long? Number(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out long n) ? n : null;
}
