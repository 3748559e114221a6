using System.Text;
using Buoy.Features.Removal;
using Buoy.Tls.Sharing;

namespace Buoy.Features.Tests;

/// <summary>A node that leaves deletes the keys that the cluster has, and no other.</summary>
public sealed class KeyWipeTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("buoy-wipe-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Wipe_DeletesWhatAnotherNodeHasStored_AndKeepsAnOnlyCopy()
    {
        string tickets = new string('k', 64) + "\n";
        _ = Write("stays/files/revisions/contents/1", "a certificate\n" + Pem("shop"));
        _ = Write("stays/files/revisions/contents/2", tickets);
        _ = Write("stays/acme", new SharedSecret("account", 1, 0, Pem("account")).Line);
        string[] copies =
        [
            Write("leaves/shop.key", Pem("shop").ReplaceLineEndings("\r\n")), Write("leaves/tickets", tickets),
            Write("leaves/account.key", Pem("account")),
            Write("leaves/acme", new SharedSecret("account", 2, 0, Pem("account")).Line),
        ];
        string[] own = [Write("leaves/draft.pem", Pem("draft")), Write("leaves/both.pem", Pem("shop") + Pem("own"))];
        string plain = Write("leaves/cib.xml.sig", new string('a', 64) + "\n");

        var wipe = new KeyWipe(PrivateKeys.Stored(Path.Combine(_root, "stays")));
        var lines = wipe.Delete([.. copies, .. own, plain, Path.Combine(_root, "missing")]);

        Assert.Equal(own.Append(plain).Order(), PrivateKeys.FilesBelow(Path.Combine(_root, "leaves")).Order());
        Assert.Equal(
            [.. copies.Select(static path => $"deleted {path}"),
                .. own.Select(static path => $"kept {path}: it may be the only copy of a private key")], lines);
    }

    private static string Pem(string name) => "-----BEGIN EC PRIVATE KEY-----\n"
        + $"{Convert.ToBase64String(Encoding.ASCII.GetBytes(name))}\n-----END EC PRIVATE KEY-----\n";

    private string Write(string name, string text)
    {
        string path = Path.Combine(_root, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }
}
