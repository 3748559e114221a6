using System.Diagnostics;
using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Membership;

namespace Buoy.Features.Tests;

/// <summary>The witness's core and its datagrams.</summary>
public sealed class WitnessTests
{
    private const int Token = 300;
    private const ulong Run = 7;
    private static readonly byte[] Key = [.. Enumerable.Range(0, WitnessCodec.KeyBytes).Select(static i => (byte)i)];

    private readonly Dictionary<uint, (ulong Number, WitnessStamp Seen)> _nodes = [];

    [Fact]
    public void Right_IsOneNodes_UntilATokenAfterItsLastQuestion()
    {
        var witness = Started();
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 1, 1000));
        Assert.Equal(WitnessVerdict.Refused, Ask(witness, 2, 1000 + Token - 1));
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 2, 1000 + Token));
        Assert.Equal(WitnessVerdict.Refused, Ask(witness, 1, 1000 + Token + 1));
    }

    [Fact]
    public void Witness_JustStarted_GivesNothingForAToken()
    {
        var witness = Started();
        Assert.Equal(WitnessVerdict.NotYet, Ask(witness, 1, Token - 1));
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 1, Token));
    }

    [Fact]
    public void Owner_ForASecond_IsWrittenDown_AndGoesOnAfterARestart()
    {
        var witness = Started();
        var disk = WitnessRecord.Nobody;
        for (long t = 1000; t <= 2000; t += 50)
        {
            Ask(witness, 1, t);
            disk = Store(witness) ?? disk;
        }

        Assert.Equal(new WitnessRecord(1, false), disk);
        var next = new WitnessCluster(Run + 1, 2010, disk, Assert.Fail);
        Assert.Equal(WitnessVerdict.NotYet, Ask(next, 1, 2011));
        Assert.Equal(WitnessVerdict.Granted, Ask(next, 1, 2012));
        Assert.Equal(WitnessVerdict.Refused, Ask(next, 2, 2013));
    }

    [Fact]
    public void AnotherOwner_IsNotLetIn_WhileTheDiskMayNameTheFormer()
    {
        var witness = new WitnessCluster(Run, 0, new WitnessRecord(1, false), Assert.Fail);
        Ask(witness, 2, 1000);
        Assert.Equal(WitnessVerdict.NotYet, Ask(witness, 2, 1001));
        Assert.Equal(new WitnessRecord(2, false), witness.TakeRecord());
        Assert.Equal(WitnessVerdict.NotYet, Ask(witness, 2, 1002));
        witness.OnStored(done: false);
        Assert.Equal(WitnessVerdict.NotYet, Ask(witness, 2, 1003));
        Assert.Equal(new WitnessRecord(2, false), Store(witness));
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 2, 1004));
    }

    [Fact]
    public void LongRight_EndsWithItsOwnersFarewell_AndNoOthers()
    {
        var witness = new WitnessCluster(7, 0, new WitnessRecord(1, true), Assert.Fail);
        witness.OnRequest(new(2, 1, new(7, 0), 1, false), 5000);
        Assert.Equal(1u, witness.OwnerAt(5000));
        witness.OnRequest(new(1, 1, new(7, 0), 1, false), 5000);
        Assert.Equal((0u, WitnessRecord.Nobody), (witness.OwnerAt(5000), witness.TakeRecord()));
    }

    [Fact]
    public void LongRight_ComesAfterAMinuteAlone_AndEndsOnlyWhenItsOwnerKnows()
    {
        var witness = Started();
        long t = 1000;
        for (; t < 70_000 && !witness.IsLong; t += 1000)
        {
            Ask(witness, 1, t);
            Store(witness);
        }

        Assert.True(witness.IsLong);
        Assert.True(Answer(witness, 1, t).IsLong);
        Assert.Equal(WitnessVerdict.Refused, Ask(witness, 2, t + 10_000));

        // The first answer says so; the second question proves that it was read.
        Assert.False(Answer(witness, 1, t + 10_001).IsLong);
        Assert.Equal(WitnessVerdict.Refused, Ask(witness, 2, t + 60_000));
        Assert.True(witness.IsLong);
        Ask(witness, 1, t + 60_001);
        Assert.False(witness.IsLong);
        Assert.Equal(WitnessVerdict.Refused, Ask(witness, 2, t + 60_002));
        Ask(witness, 2, t + 60_001 + Token);
        Store(witness);
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 2, t + 60_002 + Token));
    }

    [Fact]
    public void RecordedQuestion_ChangesNothing()
    {
        var witness = Started();
        Ask(witness, 1, 1000);
        var old = new WitnessRequest(1, _nodes[1].Number, _nodes[1].Seen, Token, Wants: true);
        Ask(witness, 1, 1010);
        Assert.Null(witness.OnRequest(old, 1020));
        Assert.Equal(WitnessVerdict.Granted, Ask(witness, 2, 1010 + Token));
        var other = new WitnessCluster(Run + 1, 0, WitnessRecord.Nobody, Assert.Fail);
        Assert.Equal(WitnessVerdict.NotYet, other.OnRequest(old, 5000)!.Value.Verdict);
        Assert.Equal(0u, other.OwnerAt(5000));
    }

    [Fact]
    public void Datagrams_AreReadAsWritten_AndByNobodyWithAnotherKey()
    {
        byte[] datagram = new byte[WitnessCodec.Size];
        var question = new WitnessRequest(3, 99, new WitnessStamp(5, 6), Token, Wants: true);
        WitnessCodec.Write(datagram, question, Key);
        Assert.Equal(WitnessCodec.IdOf(Key), WitnessCodec.ClusterOf(datagram));
        Assert.Equal(question, WitnessCodec.ReadRequest(datagram, Key));
        Assert.Null(WitnessCodec.ReadResponse(datagram, Key));
        Assert.Null(WitnessCodec.ReadRequest(datagram, new byte[WitnessCodec.KeyBytes]));
        for (int i = 0; i < datagram.Length; i++)
        {
            datagram[i] ^= 1;
            Assert.Null(WitnessCodec.ReadRequest(datagram, Key));
            datagram[i] ^= 1;
        }

        var answer = new WitnessResponse(99, new WitnessStamp(5, 7), WitnessVerdict.Refused, IsLong: true);
        WitnessCodec.Write(datagram, answer, Key);
        Assert.Equal(answer, WitnessCodec.ReadResponse(datagram, Key));
        Assert.Null(WitnessCodec.ClusterOf(datagram));
    }

    [Theory]
    [InlineData("w1.example", "w1.example", 5403)]
    [InlineData("w1.example:99", "w1.example", 99)]
    [InlineData("192.0.2.1", "192.0.2.1", 5403)]
    [InlineData("fd00::1", "fd00::1", 5403)]
    [InlineData("[fd00::1]:99", "fd00::1", 99)]
    public void Address_IsReadAsPeopleWriteIt(string text, string host, int port)
    {
        Assert.True(WitnessAddress.TryParse(text, out string h, out ushort p));
        Assert.Equal((host, port), (h, p));
    }

    [Theory]
    [InlineData("")]
    [InlineData("w1:0")]
    [InlineData("w1:x")]
    [InlineData("two words")]
    public void Address_ThatIsNone_IsRefused(string text) =>
        Assert.False(WitnessAddress.TryParse(text, out _, out _));

    [Fact]
    public void EndOfAWrite_ThatNeverBegan_FailsAnAssertion() =>
        Assert.Throws<UnreachableException>(() => Started().OnStored(done: false));

    [Fact]
    public void Grant_ThatCountsFromTheFuture_FailsTheClientsAssertion()
    {
        var client = new WitnessClient(1, 100, 0, Assert.Fail);
        var facts = new WitnessFacts(PeerLiveness.None, Holds: true);
        _ = client.Handle(new WitnessConfigured(true, false), facts, 1000);
        _ = client.Handle(new WitnessView([1], 2, false, false), facts, 1000);

        _ = client.Handle(Grant(101, waitedMs: 10), facts, 1010);
        Assert.True(client.IsQuorate);
        Assert.Throws<UnreachableException>(() => client.Handle(Grant(102, waitedMs: 11), facts, 1010));

        static WitnessResponded Grant(ulong number, long waitedMs) =>
            new(new(number, new(Run, number), WitnessVerdict.Granted, false, waitedMs));
    }

    private static WitnessCluster Started() => new(Run, 0, WitnessRecord.Nobody, Assert.Fail);

    private static WitnessRecord? Store(WitnessCluster witness)
    {
        var record = witness.TakeRecord();
        if (record is not null)
        {
            witness.OnStored(done: true);
        }

        return record;
    }

    /// <summary>A node's next question, after it has taken the answer before; a first one is repeated.</summary>
    private WitnessVerdict Ask(WitnessCluster witness, uint node, long now) => Answer(witness, node, now).Verdict;

    private WitnessResponse Answer(WitnessCluster witness, uint node, long now)
    {
        var (number, seen) = _nodes.GetValueOrDefault(node);
        bool knows = seen.Run != 0;
        var answer = witness.OnRequest(new WitnessRequest(node, ++number, seen, Token, Wants: true), now)!.Value;
        _nodes[node] = (number, answer.Stamp);
        return knows ? answer : Answer(witness, node, now);
    }
}
