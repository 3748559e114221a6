using System.Buffers;
using System.Text;
using Buoy.Http;
using Buoy.Replication;

namespace Buoy.Balancer.State;

/// <summary>Finds the pause of a request's host. It is immutable.</summary>
internal sealed class PausedSites(IEnumerable<SitePause> pauses)
{
    private const int MaxNameLength = 253;

    private static readonly SearchValues<byte> TokenSigns =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"u8);

    private readonly Dictionary<string, SitePause>.AlternateLookup<ReadOnlySpan<char>> _byName =
        pauses.ToDictionary(static pause => pause.Name).GetAlternateLookup<ReadOnlySpan<char>>();

    private static ReadOnlySpan<byte> Challenges => "/.well-known/acme-challenge/"u8;

    /// <summary>Only a token may follow (RFC 8555, 8.3). Dots would lead to the rest of the site.</summary>
    public static bool IsAcmeChallenge(ReadOnlySpan<byte> path) =>
        path.StartsWith(Challenges) && !path[Challenges.Length..].ContainsAnyExcept(TokenSigns);

    /// <param name="host">A Host header, with any port.</param>
    /// <param name="now">Seconds since 1970.</param>
    public SitePause? Find(ReadOnlySpan<byte> host, long now)
    {
        Span<char> name = stackalloc char[MaxNameLength];
        if (Ascii.ToLower(HostNames.Bare(host), name, out int length) != OperationStatus.Done)
        {
            return null;
        }

        name = name[..length];
        if (_byName.TryGetValue(name, out var pause) && pause.Holds(now))
        {
            return pause;
        }

        int dot = name.IndexOf('.');
        if (dot < 1)
        {
            return null;
        }

        name[dot - 1] = '*';
        return _byName.TryGetValue(name[(dot - 1)..], out pause) && pause.Holds(now) ? pause : null;
    }
}
