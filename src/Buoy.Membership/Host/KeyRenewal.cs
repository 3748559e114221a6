using System.Security.Cryptography;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Membership.Quorum;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// Gives all nodes a new key, and locks none out (ring.md, "A new key after a removal"). Two rules hold that: no node
/// sends with the new key before every node has stored it, and a node that has stored it uses it as soon as another
/// one does.
/// </summary>
internal sealed class KeyRenewal : IRingKey
{
    private const int NonceBytes = 32, KeyBytes = 256;
    private const string PreviousEnd = ".previous";

    private readonly RingNode _node;
    private readonly DatagramCrypto _seal;
    private readonly TotemHost _totem;
    private readonly ViewSync _sync;
    private readonly KeyRotation _rotation;
    private readonly string _nextPath;
    private IReadOnlyCollection<uint> _knownNodes = [];
    private (byte[] Secret, DatagramKey Key)? _next;
    private Round? _round;
    private bool _isWanted;

    /// <param name="nextPath">The file of the next key. That it exists means that a new key is due.</param>
    public KeyRenewal(
        RingNode node, DatagramCrypto seal, TotemHost totem, ViewSync sync, KeyRotation rotation, string nextPath)
    {
        _node = node;
        _seal = seal;
        _totem = totem;
        _sync = sync;
        _rotation = rotation;
        _nextPath = nextPath;
        seal.OtherKeyHeard = OnHeard;
        Load();
    }

    /// <summary>The first byte of a message. Released values never change.</summary>
    private enum Step : byte
    {
        Due = 1,

        /// <summary>A nonce follows, from which each node derives the next key. No key goes over the ring.</summary>
        Proposal = 2,

        /// <summary>That nonce follows, and the id of the key that the sender has stored.</summary>
        Stored = 3,
    }

    public IReadOnlyList<string> Files => KeyPath is { } path ? [path, path + PreviousEnd, _nextPath] : [_nextPath];

    public bool IsDue => _isWanted || IsInstalling;

    /// <summary>The ring uses the new key, and the key's file still has the old one.</summary>
    public bool IsInstalling { get; private set; }

    private string? KeyPath => Authkey.PathOf(_node.Config, _node.Options.AuthkeyPath);

    private bool AreAllOnline
    {
        get
        {
            int listed = _node.Config.Nodes.Count;
            if (listed == 0)
            {
                return _knownNodes.Count > 0 && _knownNodes.All(_sync.Members.Contains);
            }

            // A node may have no id in the list, until it has reported one.
            return _sync.Members.Count == listed
                && _node.Config.Nodes.All(n => n.NodeId == 0 || _sync.Members.Contains(n.NodeId));
        }
    }

    private bool CanTakeKey => _sync.IsSynced && AreAllOnline && KeyPath is not null && !_rotation.IsPending;

    public string? Renew()
    {
        if (!_node.Config.Crypto.Enabled)
        {
            return "the ring has no key";
        }

        if (KeyPath is null)
        {
            return $"the ring's key stands in {_node.Config.File}";
        }

        Want();
        return _totem.Send(EngineChannel.KeyRenewal, [(byte)Step.Due]) ? null : "the ring's send queue is full";
    }

    public void UseNodes(IReadOnlyCollection<uint> nodes)
    {
        _knownNodes = nodes;
        if (_isWanted)
        {
            // This may be called inside or outside the ring's turn, and a message needs one to be sent.
            Post(() =>
            {
                Propose();
                _totem.Perform();
            });
        }
    }

    /// <summary>Drops the round under way. All members do that at the same place in the order of messages.</summary>
    public void CancelRound() => _round = null;

    /// <summary>Begins a round, if a key is due and nothing stands against it.</summary>
    public void Propose()
    {
        if (_isWanted && _round is not { IsJoined: true } && CanTakeKey)
        {
            Send([(byte)Step.Proposal, .. RandomNumberGenerator.GetBytes(NonceBytes)]);
        }
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        switch (message)
        {
            case [(byte)Step.Due]:
                Want();
                CancelRound();
                Propose();
                break;
            case [(byte)Step.Proposal, .. var nonce] when nonce.Length == NonceBytes:
                OnProposal(new Round(nonce.ToArray()));
                break;
            case [(byte)Step.Stored, .. var rest] when rest.Length == NonceBytes + sizeof(ulong):
                OnStored(sender, rest[..NonceBytes], BitConverter.ToUInt64(rest[NonceBytes..]));
                break;
            default:
                _node.Count("drop.kind");
                break;
        }
    }

    private static void Store(string path, byte[] secret, UnixFileMode mode = UnixFileMode.UserRead)
    {
        string directory = Path.GetDirectoryName(Path.GetFullPath(path))!;
        Directory.CreateDirectory(directory);
        AtomicFile.Write(path, file => file.Write(secret), mode, flush: true);
        DirectorySync.Sync(directory);
    }

    private static ulong IdOf(byte[] secret, CorosyncConfig config)
    {
        using var key = new DatagramKey(config.Crypto, secret, config.ClusterName);
        return key.Id;
    }

    private void Load()
    {
        if (KeyPath is null || !File.Exists(_nextPath))
        {
            return;
        }

        try
        {
            byte[] secret = File.ReadAllBytes(_nextPath);
            if (secret.Length != KeyBytes)
            {
                _isWanted = true;
            }
            else if (IdOf(secret, _node.Config) == _seal.Current.Id)
            {
                // The last daemon ended between writing the key's file and deleting this one.
                File.Delete(_nextPath);
            }
            else
            {
                _isWanted = true;
                Accept(secret);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _node.Warn($"cannot use {_nextPath}: {e.Message}");
        }
    }

    /// <summary>Makes the request outlast a restart. The bytes stand in for the key that a round will bring.</summary>
    private void Want()
    {
        _isWanted = true;
        _node.Write(_nextPath, () =>
        {
            if (!File.Exists(_nextPath))
            {
                Store(_nextPath, RandomNumberGenerator.GetBytes(KeyBytes));
            }
        });
    }

    /// <summary>
    /// A key from an earlier round may be replaced only while all nodes are members. None of them uses it then, or this
    /// node would have heard it.
    /// </summary>
    private void OnProposal(Round round)
    {
        _round = round;
        Want();
        if (!CanTakeKey)
        {
            return;
        }

        round.IsJoined = true;
        var config = _node.Config;
        string path = KeyPath!;
        ulong idInUse = _seal.Current.Id;
        _node.Write(_nextPath, () =>
        {
            byte[] current = Authkey.Read(config, path);
            if (IdOf(current, config) != idInUse)
            {
                throw new IOException($"{path} is not the key in use, so it is left as it is. The ring gets its new "
                    + "key after corosync-cfgtool -R");
            }

            // This also proves that the key's file can be replaced.
            Store(path + PreviousEnd, current);
            byte[] secret = HKDF.DeriveKey(
                HashAlgorithmName.SHA256, current, KeyBytes, round.Nonce, [.. "buoy next ring key"u8]);
            Store(_nextPath, secret);
            Post(() => Report(round, secret));
        }, waitMs: 0);
    }

    private void Report(Round round, byte[] secret)
    {
        if (ReferenceEquals(round, _round))
        {
            Send([(byte)Step.Stored, .. round.Nonce, .. BitConverter.GetBytes(Accept(secret).Id)]);
            _totem.Perform();
        }
    }

    private DatagramKey Accept(byte[] secret)
    {
        if (_next is { } earlier)
        {
            _seal.Forget(earlier.Key);
        }

        var key = new DatagramKey(_node.Config.Crypto, secret, _node.Config.ClusterName);
        _next = (secret, key);
        _seal.Accept(key);
        return key;
    }

    private void OnStored(uint sender, ReadOnlySpan<byte> nonce, ulong id)
    {
        if (_round is not { } round || !nonce.SequenceEqual(round.Nonce))
        {
            return;
        }

        round.StoredIds[sender] = id;
        if (_next is { } next && _sync.Members.All(m => round.StoredIds.GetValueOrDefault(m) == next.Key.Id))
        {
            Use(next.Secret, next.Key);
        }
    }

    /// <summary>This node has missed the end of a round, in a crash or a partition.</summary>
    private void OnHeard(DatagramKey key)
    {
        if (_next is { } next && ReferenceEquals(key, next.Key))
        {
            Use(next.Secret, key);
        }
    }

    private void Use(byte[] secret, DatagramKey key)
    {
        _next = null;
        _round = null;
        _isWanted = false;
        _rotation.SwitchTo(key);
        if (KeyPath is not { } path)
        {
            return;
        }

        IsInstalling = true;
        _node.Write(path, () =>
        {
            Store(path, secret, File.Exists(path) ? File.GetUnixFileMode(path) : UnixFileMode.UserRead);
            File.Delete(_nextPath);
            Post(() => IsInstalling = false);
        }, waitMs: 0);
    }

    private void Send(ReadOnlySpan<byte> message) => _totem.Queue(EngineChannel.KeyRenewal, message);

    private void Post(Action work)
    {
        if (!_node.IsClosed)
        {
            _node.Loop.Post(() =>
            {
                if (!_node.IsClosed)
                {
                    work();
                }
            });
        }
    }

    private sealed class Round(byte[] nonce)
    {
        public byte[] Nonce => nonce;

        /// <summary>Whether this node has tried to store the round's key.</summary>
        public bool IsJoined { get; set; }

        public Dictionary<uint, ulong> StoredIds { get; } = [];
    }
}
