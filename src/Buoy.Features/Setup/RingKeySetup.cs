using System.Text;
using System.Text.RegularExpressions;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Membership.Configuration;
using Buoy.Membership.Host;

namespace Buoy.Features.Setup;

/// <summary>Gives a ring its key, for the commands that set up a node from files that the operator brings.</summary>
internal static partial class RingKeySetup
{
    /// <summary>Puts a cipher and a hash in the place of a corosync.conf's "crypto_cipher: none".</summary>
    public static byte[] WithCipher(byte[] conf)
    {
        // Latin-1 keeps all other bytes as they are.
        string text = HashLine().Replace(Encoding.Latin1.GetString(conf), "");
        return Encoding.Latin1.GetBytes(
            CipherLine().Replace(text, "${1}crypto_cipher: aes256\n${1}crypto_hash: sha256"));
    }

    public static string CipherNotice(string file) => $"{file} had crypto_cipher: none and no nodelist, which would "
        + "let any machine join. It gets aes256 and sha256";

    /// <summary>Makes the key in a directory of files for all nodes, unless it is there.</summary>
    public static void MakeIn(string directory)
    {
        string path = Path.Combine(directory, Path.GetFileName(NodeFiles.Key));
        if (!File.Exists(path))
        {
            NodeFiles.Write(path, NodeFiles.NewKey(), NodeFiles.Secret);
            Console.Error.WriteLine($"made {path}: all nodes need the same, so keep it");
        }
    }

    /// <summary>Returns why this machine must not make a key of its own, or null.</summary>
    public static string? Conflict(CorosyncConfig? ring)
    {
        if (ring is not { Nodes.Count: > 1 } || !LacksKey(ring) || ControlClient.Absence() is null)
        {
            return null;
        }

        try
        {
            return RingInquiry.Ask(ring, NodeFiles.NewKey()) is [var member, ..]
                ? $"{member.Name} runs already, and would refuse a new key. Copy its {NodeFiles.Key} to this "
                    + "machine, or run buoy invite there"
                : null;
        }
        catch (IOException)
        {
            // Another program has the ring's port, which the daemon reports when it is started.
            return null;
        }
    }

    /// <summary>
    /// Writes corosync.conf and the key if they are missing. A ring that would admit anyone gets a cipher.
    /// </summary>
    /// <param name="ring">The corosync.conf that the machine had before, if any.</param>
    public static void Write(CorosyncConfig? ring, Func<byte[]> newConf)
    {
        // A running ring changes its key on all nodes together, with a reload.
        if (ring is { AdmitsAnyone: true } && ControlClient.Absence() is not null)
        {
            File.Copy(NodeFiles.Corosync, NodeFiles.Corosync + ".before-init", overwrite: true);
            byte[] text = WithCipher(File.ReadAllBytes(NodeFiles.Corosync));
            NodeFiles.Write(NodeFiles.Corosync, text, NodeFiles.ModeOf(NodeFiles.Corosync));
            Console.WriteLine($"{CipherNotice(NodeFiles.Corosync)}; the former file is corosync.conf.before-init");
            ring = CorosyncConfig.Load(NodeFiles.Corosync);
        }
        else
        {
            InitCommand.WriteMissing(NodeFiles.Corosync, newConf);
        }

        bool isForOthers = ring is { Nodes.Count: not 1 } && LacksKey(ring);
        InitCommand.WriteMissing(NodeFiles.Key, NodeFiles.NewKey, NodeFiles.Secret);
        if (isForOthers)
        {
            Console.WriteLine("The other nodes need this key. buoy join gets it; before a buoy init there, copy it.");
        }
    }

    private static bool LacksKey(CorosyncConfig ring) =>
        ring is { Crypto.Enabled: true, Key: null, KeyFile: null or NodeFiles.Key } && !File.Exists(NodeFiles.Key);

    [GeneratedRegex(@"^([ \t]*)crypto_cipher[ \t]*:.*", RegexOptions.Multiline)]
    private static partial Regex CipherLine();

    [GeneratedRegex(@"^[ \t]*crypto_hash[ \t]*:.*\n", RegexOptions.Multiline)]
    private static partial Regex HashLine();
}
