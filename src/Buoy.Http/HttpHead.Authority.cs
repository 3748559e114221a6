namespace Buoy.Http;

/// <content>Targets that name a host: absolute ones, and those of CONNECT.</content>
public sealed unsafe partial class HttpHead
{
    /// <summary>
    /// The target names a host: it must be that of Host (RFC 9112, 3.2.2), and the scheme's own port, which says
    /// nothing, is taken out of both. CONNECT has an authority with a port, which stays.
    /// </summary>
    private ParseResult CheckAuthority(byte* data)
    {
        var target = new ReadOnlySpan<byte>(data + Target, TargetLength);
        bool connect = new ReadOnlySpan<byte>(data + Method, MethodLength).SequenceEqual("CONNECT"u8);
        int scheme = target.IndexOf("://"u8);
        if (Relaxed && (connect || scheme < 0))
        {
            return ParseResult.Complete;
        }

        if (target[0] is (byte)'/' or (byte)'*')
        {
            return connect ? Bad("CONNECT to a path") : ParseResult.Complete;
        }

        int from = scheme < 0 ? 0 : scheme + 3;
        int slash = target[from..].IndexOf((byte)'/');
        int end = slash < 0 ? target.Length : from + slash;
        from += target[from..end].IndexOf((byte)'@') + 1;
        var authority = target[from..end];
        if (authority.IsEmpty && !connect)
        {
            return ParseResult.Complete;
        }

        int port = PortAt(authority);
        if (connect && port >= authority.Length - 1)
        {
            return Bad("CONNECT without a port");
        }

        bool own = (scheme >= 0 || connect)
            && IsOwnPort(authority[port..], connect, scheme < 0 ? default : target[..scheme]);
        int plain = own ? port : authority.Length;
        for (int i = 0; i < Count; i++)
        {
            if (Fields[i].Known != KnownField.Host)
            {
                continue;
            }

            var host = Value(data, Fields[i]);
            if (plain < authority.Length
                && System.Text.Ascii.EqualsIgnoreCase(host[..Math.Min(host.Length, plain)], authority[..plain])
                && (host.Length == plain || System.Text.Ascii.EqualsIgnoreCase(host, authority)
                    || (!connect && IsOwnPort(host[plain..], connect, target[..scheme]))))
            {
                // Written as the target has it, without the port.
                authority[..plain].CopyTo(new Span<byte>(data + Fields[i].Value, plain));
                Fields[i].ValueLength = plain;
            }
            else if (!System.Text.Ascii.EqualsIgnoreCase(host, authority[..plain])
                && !((connect ? host.EndsWith(
                    (byte)':') : IsOwnPort(host[PortAt(host)..], connect, scheme < 0 ? default : target[..scheme]))
                    && System.Text.Ascii.EqualsIgnoreCase(host[..PortAt(host)], authority[..plain])))
            {
                return Relaxed ? ParseResult.Complete : Bad("Host differs from the target's authority");
            }
        }

        if (plain < authority.Length && !connect)
        {
            TakeFromTarget(data, from + plain, authority.Length - plain);
        }

        return ParseResult.Complete;
    }

    /// <summary>Where the port begins with its colon; the end where there is none.</summary>
    private static int PortAt(ReadOnlySpan<byte> authority)
    {
        int colon = authority.LastIndexOf((byte)':');
        return colon < 0 || authority[colon..].Contains((byte)']') ? authority.Length : colon;
    }

    /// <summary>The port, with its colon, that the scheme has anyway; for CONNECT that of either scheme.</summary>
    private static bool IsOwnPort(ReadOnlySpan<byte> port, bool connect, ReadOnlySpan<byte> scheme) =>
        port.Length == 1 || (port.SequenceEqual(":80"u8) && (connect || scheme.SequenceEqual("http"u8)))
            || (port.SequenceEqual(":443"u8) && (connect || scheme.SequenceEqual("https"u8)));

    /// <summary>
    /// Takes bytes out of the target; what is before them moves up, and line ends, which are skipped, fill the room.
    /// </summary>
    private void TakeFromTarget(byte* data, int at, int count)
    {
        int before = Target + at - Method;
        Buffer.MemoryCopy(data + Method, data + Method + count, before, before);
        new Span<byte>(data + Method, count).Fill((byte)'\n');
        Method += count;
        Target += count;
        TargetLength -= count;
    }
}
