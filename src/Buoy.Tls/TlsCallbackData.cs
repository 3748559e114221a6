using System.Collections.Concurrent;
using System.Globalization;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>
/// The data that OpenSSL's callbacks need about the context they are called for. There are few distinct instances, and
/// they are never freed, because connections may outlive their context.
/// </summary>
internal unsafe struct TlsCallbackData
{
    public const int Errors = 256;

    /// <summary>The bits of <see cref="_ignored"/>.</summary>
    private const byte Own = 1, Authorities = 2;
    private static readonly ConcurrentDictionary<(nint, string?, string?), nint> Known = new();

    /// <summary>A GC handle to the <see cref="TicketKeys"/>, or 0 if OpenSSL's own keys are used.</summary>
    public nint Tickets;
    private fixed byte _ignored[Errors];

    /// <summary>Attaches the data for these settings to a context.</summary>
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

    /// <summary>Returns the data of a connection's context.</summary>
    public static TlsCallbackData* Of(nint ssl) =>
        (TlsCallbackData*)OpenSslRecords.SSL_CTX_get_ex_data(OpenSslRecords.SSL_get_SSL_CTX(ssl), 0);

    /// <summary>Returns whether a verification error at this depth of the chain is ignored.</summary>
    public bool Ignores(int error, int depth) =>
        error is > 0 and < Errors && (_ignored[error] & (depth > 0 ? Authorities : Own)) != 0;

    private void Ignore(string? list, byte bit)
    {
        foreach (string one in (list ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            for (int i = 0; i < Errors; i++)
            {
                if (one == "all" || one == i.ToString(CultureInfo.InvariantCulture))
                {
                    _ignored[i] |= bit;
                }
            }
        }
    }
}
