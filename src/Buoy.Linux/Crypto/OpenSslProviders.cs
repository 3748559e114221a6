using System.Runtime.InteropServices;

namespace Buoy.Linux.Crypto;

/// <summary>OSSL_PROVIDER(3). The library context 0 is the process's default one.</summary>
internal static unsafe partial class OpenSslProviders
{
    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint OSSL_PROVIDER_load(nint context, string name);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int OSSL_PROVIDER_set_default_search_path(nint context, string path);

    [LibraryImport(OpenSsl.Crypto, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int EVP_set_default_properties(nint context, string query);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial int OSSL_PROVIDER_do_all(nint context, delegate* unmanaged<nint, nint, int> visit, nint data);

    [LibraryImport(OpenSsl.Crypto)]
    public static partial nint OSSL_PROVIDER_get0_name(nint provider);
}
