// Prints the CloudFormation template, with cloud-init.yaml inside: node cloudformation.mjs > tepui.json
import { readFileSync } from 'node:fs';

const cloudInit = readFileSync(new URL('cloud-init.yaml', import.meta.url), 'utf8');
const ref = (name) => ({ Ref: name });
const item = (index, list) => ({ 'Fn::Select': [index, ref(list)] });
const resource = (type, properties) => ({ Type: `AWS::${type}`, Properties: properties });

const disk = {
  // The root device of Debian's images.
  DeviceName: '/dev/xvda',
  Ebs: { VolumeType: 'gp3', VolumeSize: ref('DiskGb'), Encrypted: true },
};

function userData(role, address) {
  const variables = {
    cloud: 'aws',
    region: ref('AWS::Region'),
    role,
    address,
    masters: { 'Fn::Join': [',', ref('MasterIps')] },
    package_url: ref('PackageUrl'),
    package_sha256: ref('PackageSha256'),
    admin_secret: ref('AdminToken'),
    master_secret: ref('MasterToken'),
    agent_secret: ref('AgentToken'),
  };
  return { 'Fn::Base64': { 'Fn::Sub': [cloudInit, variables] } };
}

/** The instance profile, security group and launch template of masters or agents. */
function role(name, secrets, moreActions, clientPorts, launch) {
  const policy = (statement) => ({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...statement }] });
  const actions = ['GetSecretValue', 'ListSecretVersionIds', ...moreActions].map(
    (one) => `secretsmanager:${one}`,
  );
  const clients = clientPorts.map(([from, to = from]) => ({
    IpProtocol: 'tcp',
    FromPort: from,
    ToPort: to,
    CidrIp: ref('ClientCidr'),
  }));
  return {
    [`${name}Role`]: resource('IAM::Role', {
      AssumeRolePolicyDocument: policy({
        Action: 'sts:AssumeRole',
        Principal: { Service: 'ec2.amazonaws.com' },
      }),
      Policies: [
        { PolicyName: 'tokens', PolicyDocument: policy({ Action: actions, Resource: secrets.map(ref) }) },
      ],
    }),
    [`${name}Profile`]: resource('IAM::InstanceProfile', { Roles: [ref(`${name}Role`)] }),
    [`${name}Group`]: resource('EC2::SecurityGroup', {
      GroupDescription: `Tepui ${name.toLowerCase()}s`,
      VpcId: ref('VpcId'),
      SecurityGroupIngress: { 'Fn::If': ['HasClients', clients, ref('AWS::NoValue')] },
    }),
    [`${name}Template`]: resource('EC2::LaunchTemplate', {
      LaunchTemplateData: {
        ImageId: ref('ImageId'),
        InstanceType: ref(`${name}Type`),
        KeyName: { 'Fn::If': ['HasKey', ref('KeyName'), ref('AWS::NoValue')] },
        IamInstanceProfile: { Name: ref(`${name}Profile`) },
        MetadataOptions: { HttpTokens: 'required', HttpPutResponseHopLimit: 1 },
        BlockDeviceMappings: [disk],
        ...launch,
      },
    }),
  };
}

function ingress(from, to, protocol, [first, last = first] = []) {
  const groups = { SourceSecurityGroupId: ref(`${from}Group`), GroupId: ref(`${to}Group`) };
  return resource('EC2::SecurityGroupIngress', {
    ...groups,
    IpProtocol: protocol,
    FromPort: first,
    ToPort: last,
  });
}

function master(index) {
  const address = item(index, 'MasterIps');
  const properties = {
    // Version 1, so that a new image does not replace all masters at once.
    LaunchTemplate: { LaunchTemplateId: ref('MasterTemplate'), Version: '1' },
    NetworkInterfaces: [
      {
        DeviceIndex: '0',
        AssociatePublicIpAddress: false,
        GroupSet: [ref('MasterGroup')],
        SubnetId: item(index, 'SubnetIds'),
        PrivateIpAddress: address,
      },
    ],
    UserData: userData('master', address),
    Tags: [{ Key: 'Name', Value: { 'Fn::Sub': `\${AWS::StackName}-m${index + 1}` } }],
  };
  return resource('EC2::Instance', properties);
}

const tokens = ['AdminToken', 'MasterToken', 'AgentToken'];
const template = {
  AWSTemplateFormatVersion: '2010-09-09',
  Description: 'A Tepui cluster: three masters in three zones, and a group of agents',
  Parameters: {
    VpcId: { Type: 'AWS::EC2::VPC::Id' },
    SubnetIds: {
      Type: 'List<AWS::EC2::Subnet::Id>',
      Description: 'Three private subnets in different zones',
    },
    MasterIps: {
      Type: 'CommaDelimitedList',
      Description: 'A free address in each subnet, in the same order',
    },
    ImageId: { Type: 'AWS::EC2::Image::Id', Description: 'An AMI of Debian 12 or later' },
    PackageUrl: { Type: 'String', AllowedPattern: 'https?://[^\\s"]+' },
    PackageSha256: { Type: 'String', AllowedPattern: '[0-9a-f]{64}' },
    ClientCidr: {
      Type: 'String',
      Default: '',
      Description: "A network that may reach the APIs and the tasks' ports",
    },
    KeyName: { Type: 'String', Default: '', Description: 'A key pair for SSH' },
    AgentCount: { Type: 'Number', Default: 3 },
    MasterType: { Type: 'String', Default: 'm7i.large' },
    AgentType: { Type: 'String', Default: 'm7i.xlarge' },
    DiskGb: { Type: 'Number', Default: 100 },
  },
  Conditions: {
    HasClients: { 'Fn::Not': [{ 'Fn::Equals': [ref('ClientCidr'), ''] }] },
    HasKey: { 'Fn::Not': [{ 'Fn::Equals': [ref('KeyName'), ''] }] },
  },
  Resources: {
    ...Object.fromEntries(
      tokens.map((name) => [
        name,
        resource('SecretsManager::Secret', { Description: 'Stored by the first master' }),
      ]),
    ),
    ...role('Master', tokens, ['PutSecretValue'], [[2181], [5050], [5060]]),
    ...role('Agent', ['AgentToken'], [], [[31000, 32000]], {
      NetworkInterfaces: [{ DeviceIndex: 0, AssociatePublicIpAddress: false, Groups: [ref('AgentGroup')] }],
      UserData: userData('agent', ''),
    }),
    MasterToMaster: ingress('Master', 'Master', '-1'),
    MasterToAgent: ingress('Master', 'Agent', '-1'),
    AgentToAgent: ingress('Agent', 'Agent', '-1'),
    AgentToZooKeeper: ingress('Agent', 'Master', 'tcp', [2181]),
    AgentToApis: ingress('Agent', 'Master', 'tcp', [5050, 5060]),
    AgentToDns: ingress('Agent', 'Master', 'udp', [5053]),
    Master1: master(0),
    Master2: master(1),
    Master3: master(2),
    Agents: resource('AutoScaling::AutoScalingGroup', {
      MinSize: ref('AgentCount'),
      MaxSize: ref('AgentCount'),
      VPCZoneIdentifier: ref('SubnetIds'),
      LaunchTemplate: {
        LaunchTemplateId: ref('AgentTemplate'),
        Version: { 'Fn::GetAtt': ['AgentTemplate', 'LatestVersionNumber'] },
      },
    }),
  },
  Outputs: Object.fromEntries(
    [...tokens, 'MasterGroup', 'AgentGroup'].map((name) => [name, { Value: ref(name) }]),
  ),
};

// Without indentation it stays below the 51,200 bytes that CloudFormation takes without an S3 bucket.
console.log(JSON.stringify(template));
