namespace Buoy.Http;

/// <summary>
/// A request's target, split into its parts (RFC 3986, 3). Rules, logs and servers must all find the same ones.
/// </summary>
public readonly ref struct TargetParts
{
    private readonly ReadOnlySpan<byte> _target;

    public TargetParts(ReadOnlySpan<byte> target)
    {
        _target = target;
        if (target is not [(byte)'/', ..])
        {
            int schemeLength = target.IndexOf(Separator);
            AuthorityAt = schemeLength >= 0 ? schemeLength + Separator.Length : 0;
            int length = target[AuthorityAt..].IndexOfAny((byte)'/', (byte)'?');
            AuthorityEnd = length >= 0 ? AuthorityAt + length : target.Length;
        }
    }

    private static ReadOnlySpan<byte> Separator => "://"u8;

    public int AuthorityAt { get; }

    public int AuthorityEnd { get; }

    public bool IsAbsolute => AuthorityAt > 0;

    public ReadOnlySpan<byte> Scheme => IsAbsolute ? _target[..(AuthorityAt - Separator.Length)] : default;

    public ReadOnlySpan<byte> Authority => _target[AuthorityAt..AuthorityEnd];

    /// <summary>The authority without a user.</summary>
    public ReadOnlySpan<byte> HostAndPort => Authority[(Authority.LastIndexOf((byte)'@') + 1)..];

    /// <summary>It is empty for "*" and for an authority alone. A rule may leave a query without a path.</summary>
    public ReadOnlySpan<byte> PathAndQuery
    {
        get
        {
            if (IsAbsolute || _target is [(byte)'/', ..])
            {
                return _target[AuthorityEnd..];
            }

            return default;
        }
    }

    /// <summary>The target for an origin server, in which an empty path is "/" (RFC 9112, 3.2.1).</summary>
    public ReadOnlySpan<byte> OriginForm
    {
        get
        {
            if (!IsAbsolute)
            {
                return _target;
            }

            return PathAndQuery switch
            {
                [] => "/"u8,
                [(byte)'/', ..] path => path,
                var query => (byte[])[(byte)'/', .. query],
            };
        }
    }
}
