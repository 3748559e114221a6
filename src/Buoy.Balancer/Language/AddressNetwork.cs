using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Buoy.Balancer.Language;

/// <summary>
/// An address or a network in the form ADDRESS[/MASK]. The mask is a prefix length or, for IPv4, in dotted notation.
/// </summary>
public sealed class AddressNetwork
{
    private readonly byte[] _address;
    private readonly byte[] _mask;

    private AddressNetwork(byte[] address, byte[] mask)
    {
        _mask = mask;
        _address = Masked(address);
    }

    /// <summary>
    /// Parses the text, and resolves a host name. Returns null if it is neither a valid address nor a known name.
    /// </summary>
    public static AddressNetwork? Parse(string text)
    {
        string[] parts = text.Split('/');
        if (parts.Length > 2 || Address(parts[0]) is not { } address)
        {
            return null;
        }

        byte[] bytes = address.GetAddressBytes();
        byte[]? mask = parts.Length < 2 ? Bits(bytes.Length * 8, bytes.Length) : Mask(parts[1], bytes.Length);
        if (mask is null)
        {
            return null;
        }

        return new AddressNetwork(bytes, mask);
    }

    /// <summary>As in HAProxy, an IPv4 client of an IPv6 listener matches no IPv4 network.</summary>
    public bool Contains(ReadOnlySpan<byte> address)
    {
        bool inside = address.Length == _address.Length;
        for (int i = 0; inside && i < address.Length; i++)
        {
            inside = (address[i] & _mask[i]) == _address[i];
        }

        return inside;
    }

    private byte[] Masked(byte[] address)
    {
        for (int i = 0; i < address.Length; i++)
        {
            address[i] &= _mask[i];
        }

        return address;
    }

    private static IPAddress? Address(string text)
    {
        if (IPAddress.TryParse(text, out var address))
        {
            return address;
        }

        try
        {
            if (text.Length == 0 || text.Contains(':'))
            {
                return null;
            }

            return Array.Find(NameLookup.Resolve(ByteText.ToSystem(text)),
                a => a.AddressFamily == AddressFamily.InterNetwork);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return null;
        }
    }

    private static byte[]? Mask(string text, int size)
    {
        const int V4 = 4;
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int bits))
        {
            if (bits <= size * 8)
            {
                return Bits(bits, size);
            }

            return null;
        }

        if (size == V4 && text.Contains('.') && IPAddress.TryParse(text, out var dotted))
        {
            return dotted.GetAddressBytes();
        }

        return null;
    }

    private static byte[] Bits(int count, int size)
    {
        byte[] mask = new byte[size];
        for (int i = 0; i < count; i++)
        {
            mask[i / 8] |= (byte)(0x80 >> (i % 8));
        }

        return mask;
    }
}
