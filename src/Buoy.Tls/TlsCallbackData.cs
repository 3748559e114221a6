using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using Buoy.Linux;

namespace Buoy.Tls;

/// <summary>
/// What OpenSSL's callbacks must know of the context they are called for. There are few different ones, and they stay:
/// connections may outlive their context.
/// </summary>
internal unsafe struct TlsCallbackData
{
    public const int Errors = 256;

    /// <summary>The bits of <see cref="_ignored"/>.</summary>
    private const byte Own = 1, Authorities = 2;
    private static readonly ConcurrentDictionary<(nint, string?, string?), nint> Known = new();

    /// <summary>The <see cref="TicketKeys"/>; 0 = OpenSSL's own.</summary>
    public nint Tickets;
    private fixed byte _ignored[Errors];

    /// <summary>Writes them to a context.</summary>
    public static void Give(nint context, TicketKeys? tickets, string? ignored, string? ignoredOfAuthorities)
    {
        nint notes = Known.GetOrAdd((tickets?.Self ?? 0, ignored, ignoredOfAuthorities), static key =>
        {
            var made = (TlsCallbackData*)NativeMemory.AllocZeroed((nuint)sizeof(TlsCallbackData));
            made->Tickets = key.Item1;
            made->Ignore(key.Item2, Own);
            made->Ignore(key.Item3, Authorities);
            return (nint)made;
        });
        _ = OpenSslRecords.SSL_CTX_set_ex_data(context, 0, notes);
    }

    /// <summary>Those of a connection's context.</summary>
    public static TlsCallbackData* Of(nint ssl) =>
        (TlsCallbackData*)OpenSslRecords.SSL_CTX_get_ex_data(OpenSslRecords.SSL_get_SSL_CTX(ssl), 0);

    /// <summary>Is an error of the verification let pass?</summary>
    public bool Ignores(int error, int depth) =>
        error is > 0 and < Errors && (_ignored[error] & (depth > 0 ? Authorities : Own)) != 0;

    private void Ignore(string? list, byte bit)
    {
        foreach (string one in (list ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            for (int i = 0; i < Errors; i++)
            {
                _ignored[i] |= one == "all" || one == i.ToString(CultureInfo.InvariantCulture) ? bit : (byte)0;
            }
        }
    }
}
