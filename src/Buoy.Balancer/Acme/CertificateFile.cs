using System.Security.Cryptography;
using System.Text;
using Buoy.Linux.Files;
using Buoy.Tls.Sharing;

namespace Buoy.Balancer.Acme;

/// <summary>
/// A certificate's own file, for a balancer without a cluster. The operator may write it too, so the store's notes keep
/// digests that distinguish ACME's contents from the operator's.
/// </summary>
internal sealed class CertificateFile(AcmeCertificate line, AcmeStore store)
{
    private const string Written = "written", Superseded = "superseded";
    private static readonly TimeSpan NoteLife = TimeSpan.FromDays(1000);

    /// <summary>The digest of what this process has loaded from the file, or has written to it.</summary>
    private string _known = DigestOf(Read(line.File) ?? "");

    /// <summary>Whether the file has changed since ACME's last order, or null if no order has left a note.</summary>
    public bool? HasChangedSinceOrder => store.Note(Superseded, line) is [var digest] ? digest != _known : null;

    /// <summary>Records that an order has obtained a successor for the file's content.</summary>
    public void Supersede() => store.SetNote(Superseded, line, NoteLife, _known);

    /// <summary>
    /// Writes the file. Throws <see cref="IOException"/> if the operator has changed it since it was loaded.
    /// </summary>
    public void Write(string text)
    {
        string present = Read(line.File) ?? text;
        bool isOperators = present != text && !store.Note(Written, line).Contains(DigestOf(present));
        if (isOperators && DigestOf(present) != _known)
        {
            throw new IOException($"{line.File} has changed since it was loaded");
        }

        if (isOperators)
        {
            KeepCopy(present);
        }

        PrivateFile.Write(line.File, text);
        _known = DigestOf(text);
        store.SetNote(Written, line, NoteLife, _known);
    }

    /// <summary>
    /// Returns the path for a backup of replaced content. It is a hidden file, because those are skipped when a
    /// directory is loaded.
    /// </summary>
    public static string CopyOf(string file) =>
        $"{Path.GetDirectoryName(Path.GetFullPath(file))}/.{Path.GetFileName(file)}.replaced";

    /// <summary>
    /// Saves a backup without overwriting earlier ones, since each may be the only copy of a bought certificate's key.
    /// </summary>
    private void KeepCopy(string text)
    {
        string copy = CopyOf(line.File);
        for (int number = 2; File.Exists(copy) && File.ReadAllText(copy) != text; number++)
        {
            copy = $"{CopyOf(line.File)}.{number}";
        }

        PrivateFile.Write(copy, text);
    }

    private static string? Read(string file) => File.Exists(file) ? InputFile.ReadText(file) : null;

    private static string DigestOf(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
