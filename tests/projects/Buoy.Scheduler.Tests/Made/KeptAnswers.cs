using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using Buoy.Scheduler.Tests.Generated;

namespace Buoy.Scheduler.Tests.Made;

/// <summary>
/// The answers of the newest original, kept in its root under <c>var/cache/buoy</c>: a cluster costs its processor time
/// once. Another build of the original has another folder.
/// </summary>
internal static class KeptAnswers
{
    private static readonly string s_folder = Directory.CreateDirectory(Path.Combine(
        OriginalRoot.Path!, "var/cache/buoy",
        Digest(File.ReadAllBytes(Path.Combine(OriginalRoot.Path!, "usr/sbin/crm_simulate"))))).FullName;

    public static IReadOnlyList<OriginalAnswer> Ask(IReadOnlyList<XElement> cibs)
    {
        string[] files = [.. cibs.Select(c => Path.Combine(
            s_folder, Digest(Encoding.UTF8.GetBytes(c.ToString(SaveOptions.DisableFormatting)))))];
        int[] open = [.. Enumerable.Range(0, files.Length).Where(i => !File.Exists(files[i]))];
        if (open.Length > 0)
        {
            foreach ((int i, OriginalAnswer answer) in open.Zip(OriginalRoot.Ask([.. open.Select(i => cibs[i])])))
            {
                // Another run may read the folder meanwhile.
                string part = $"{files[i]}.{Environment.ProcessId}";
                File.WriteAllText(part, $"{answer.ExitCode}\0{answer.Report}\0{answer.Graph}");
                File.Move(part, files[i], overwrite: true);
            }
        }

        return [.. files.Select(f => File.ReadAllText(f).Split('\0'))
            .Select(p => new OriginalAnswer(p[1], p[2], int.Parse(p[0], CultureInfo.InvariantCulture)))];
    }

    private static string Digest(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 16);
}
