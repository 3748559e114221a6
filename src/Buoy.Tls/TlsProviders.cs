using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslProviders;

namespace Buoy.Tls;

/// <summary>OpenSSL's providers, for the whole process. Needs <see cref="TlsLibrary.Problem"/> to be null.</summary>
public static unsafe class TlsProviders
{
    public static bool Load(string name)
    {
        // This loads "default" unless openssl.cnf names others. HAProxy has loaded it at this point too, despite its
        // manual.
        _ = Names();
        return Cleared(OSSL_PROVIDER_load(0, name) != 0);
    }

    public static bool SearchIn(string directory) => Cleared(OSSL_PROVIDER_set_default_search_path(0, directory) == 1);

    public static bool Prefer(string query) => Cleared(EVP_set_default_properties(0, query) == 1);

    /// <summary>Do the loaded providers and the query leave the algorithms that TLS needs?</summary>
    public static bool CanServeTls()
    {
        nint context = OpenSsl.SSL_CTX_new(OpenSsl.TLS_client_method());
        OpenSsl.SSL_CTX_free(context);
        return Cleared(context != 0);
    }

    public static List<string> Names()
    {
        using var names = new GCHandle<List<string>>([]);
        _ = OSSL_PROVIDER_do_all(0, &AddName, GCHandle<List<string>>.ToIntPtr(names));
        return names.Target;
    }

    [UnmanagedCallersOnly]
    private static int AddName(nint provider, nint names)
    {
        GCHandle<List<string>>.FromIntPtr(names).Target
            .Add(Marshal.PtrToStringUTF8(OSSL_PROVIDER_get0_name(provider)) ?? "");
        return 1;
    }

    private static bool Cleared(bool result)
    {
        TlsLibrary.ClearErrors();
        return result;
    }
}
